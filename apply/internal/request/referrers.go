package request

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
)

// MaxScopes is how many namespaces of Writ's cluster are worth requests of their own. For
// more, one list of all namespaces is usually cheaper.
const MaxScopes = 32

// ListReferrers lists the objects of all namespaces that refer to some scopes, as defined by
// [api.FieldRefersTo]. An object appears once for each of its scopes. If ok is false without
// an error, the caller must list the whole kind: the scopes are too many, or the user may not
// list all namespaces.
func ListReferrers(ctx context.Context, c api.Client, k api.Kind, scopes []string) (_ *api.List, ok bool, _ error) {
	if len(scopes) > MaxScopes {
		return nil, false, nil
	}

	all := new(api.List)
	for _, scope := range scopes {
		list, err := c.List(ctx, k, api.ListOptions{FieldSelector: api.FieldRefersTo + "=" + scope})
		if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
			return nil, false, nil
		}
		if err != nil {
			return nil, false, fmt.Errorf("read %s: %w", k.Resource, err)
		}
		all.Items = append(all.Items, list.Items...)
		all.Revision = list.Revision
	}
	return all, true, nil
}
