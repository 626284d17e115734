package client

import (
	"context"
	"net/http"

	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// CreateToken requests a token for a ServiceAccount.
func (c *Client) CreateToken(ctx context.Context, namespace, account string, spec authenticationv1.TokenRequestSpec) (authenticationv1.TokenRequestStatus, error) {
	r := authenticationv1.TokenRequest{Spec: spec}
	r.APIVersion, r.Kind = authenticationv1.SchemeGroupVersion.String(), "TokenRequest"
	body, err := object.Marshal(r)
	if err != nil {
		return r.Status, apierrors.NewInternalError(err)
	}
	path, err := c.resource(ctx, api.ServiceAccount.Key(namespace, account))
	if err != nil {
		return r.Status, err
	}

	// Decoding into r would write through the pointers of the caller's spec.
	var answer authenticationv1.TokenRequest
	err = c.call(ctx, request{method: http.MethodPost, path: path + "/token", body: body}, maxObject, &answer)
	return answer.Status, err
}
