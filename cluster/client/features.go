package client

import (
	"context"
	"fmt"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
)

// ReadFeatures returns the features that Writ's cluster can enforce, for Check of package
// cluster/feature. The result has no entries if the leader is release 558b6727 or older.
func (c *Client) ReadFeatures(ctx context.Context) (*api.FeatureSupport, error) {
	support := new(api.FeatureSupport)
	err := c.call(ctx, request{method: http.MethodGet, path: api.PathFeatures}, maxObject, support)

	// An old leader forbids an unknown path to everyone but administrators.
	if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsForbidden(err) {
		return nil, fmt.Errorf("read the cluster's features: %w", err)
	}
	return support, nil
}
