package agents

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"

	"github.com/writ-dev/writ/cluster/volume"
)

// PrefetchImages returns when a node has the images of a pod.
func (a *Agents) PrefetchImages(ctx context.Context, node string, p volume.Prefetch) error {
	body, err := json.Marshal(p)
	if err != nil {
		return err
	}
	if _, err := a.address(ctx, node); err != nil {
		return err
	}

	return closeBody(a.send(ctx, a.slow, node, request{method: http.MethodPost, path: "/prefetch", body: bytes.NewReader(body)}))
}
