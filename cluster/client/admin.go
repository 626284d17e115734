package client

import (
	"context"
	"net/http"

	"github.com/writ-dev/writ/cluster/api"
)

// RotateAdmin revokes every administrator's kubeconfig, including the client's own if
// it is one. Each server then writes a new one to its data directory.
func (c *Client) RotateAdmin(ctx context.Context) error {
	return c.call(ctx, request{method: http.MethodPost, path: api.PathRotateAdmin}, maxError, new(struct{}))
}
