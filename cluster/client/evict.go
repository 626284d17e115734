package client

import (
	"context"
	"net/http"

	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Evict deletes the pod with the given name and UID if its PodDisruptionBudget allows
// it. Otherwise it returns a TooManyRequests error, without retrying.
func (c *Client) Evict(ctx context.Context, namespace, name, uid string) error {
	path, err := buildPath(api.Pod, api.Pod.Key(namespace, name))
	if err != nil {
		return err
	}
	body, err := object.Marshal(policyv1.Eviction{
		APIVersion: "policy/v1", Kind: "Eviction",
		Namespace: namespace, Name: name,
		DeleteOptions: metav1.NewPreconditionDeleteOptions(uid),
	})
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	return c.call(ctx, request{method: http.MethodPost, path: path + "/eviction", body: body, noRetry: true}, maxError, nil)
}
