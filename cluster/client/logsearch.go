package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/writ-dev/writ/cluster/api"
)

// SearchLogs searches the logs that the nodes retain, including those of deleted pods.
// On Kubernetes, the error is NotFound or Forbidden.
func (c *Client) SearchLogs(ctx context.Context, q api.LogQuery) (api.LogResult, error) {
	if _, err := buildPath(api.Pod, api.Pod.Key(q.Namespace, q.Name)); err != nil {
		return api.LogResult{}, err
	}
	kind := api.DependencyKind
	kind.Resource = api.ResourceLogs
	resp, err := c.send(ctx, request{method: http.MethodGet, path: collection(kind, q.Namespace), query: q.Values()})
	if err != nil {
		return api.LogResult{}, err
	}
	defer resp.Body.Close()
	found := api.LogCollector{Query: q}
	err = found.Decode(resp.Body, "")
	return found.Result(), err
}

// GetLogOwner returns the workload that the logs of a pod belong to. The client must
// be authenticated as the pod's node.
func (c *Client) GetLogOwner(ctx context.Context, namespace, pod, uid string) (owner api.LogOwner, err error) {
	r := request{method: http.MethodGet, path: api.PathLogOwner + namespace + "/" + pod, query: url.Values{"uid": {uid}}}
	err = c.call(ctx, r, maxList, &owner)
	return owner, err
}
