package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/writ-dev/writ/cluster/api"
)

// BindingFiles returns the binding files, including credentials, of the pod with the
// given name and UID. The client must be authenticated as the pod's node.
func (c *Client) BindingFiles(ctx context.Context, namespace, pod, uid string) (files api.BindingFiles, err error) {
	query := url.Values{"uid": {uid}, "variables": {"true"}} // a leader of protocol level 1 requires variables
	err = c.call(ctx, request{method: http.MethodGet, path: api.PathBindingFiles + namespace + "/" + pod, query: query}, maxObject, &files)
	return files, err
}

// WorkloadBindings returns the binding files and variables, including credentials, that the
// pods of a workload get on Writ's cluster. See [api.PathWorkloadBindings] for the rights.
func (c *Client) WorkloadBindings(ctx context.Context, namespace string, w api.WorkloadReference) (files api.BindingFiles, err error) {
	path := api.PathWorkloadBindings + namespace + "/" + w.Kind + "/" + w.Name
	err = c.call(ctx, request{method: http.MethodGet, path: path}, maxObject, &files)
	return files, err
}
