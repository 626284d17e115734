package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/writ-dev/writ/cluster/api"
)

// ListAlerts returns the pending and firing alerts of a namespace, or if it is empty of
// all that the user may see. Other servers than Writ's answer NotFound or Forbidden.
func (c *Client) ListAlerts(ctx context.Context, namespace string) (alerts []api.Alert, err error) {
	err = c.call(ctx, request{method: http.MethodGet, path: api.PathAlerts, query: url.Values{"namespace": {namespace}}}, maxList, &alerts)
	return alerts, c.explainMissingRoute(err)
}
