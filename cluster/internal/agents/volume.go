package agents

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
)

// OpenVolumes returns a stream of package section with volumes of a node. If unused
// is set, one that a pod can write to is an error; otherwise it is dumped or paused.
func (a *Agents) OpenVolumes(ctx context.Context, node string, names []string, unused bool) (io.ReadCloser, error) {
	query := url.Values{"name": names}
	if unused {
		query.Set("unused", "true")
	}
	return a.sendForVolume(ctx, a.http, node, request{method: http.MethodGet, path: "/volumes", query: query})
}

// ReadVolumeState describes a volume's directory on a node.
func (a *Agents) ReadVolumeState(ctx context.Context, node, name string) (state api.VolumeState, _ error) {
	body, err := a.sendForVolume(ctx, a.http, node, request{method: http.MethodGet, path: "/volumes/" + name})
	if err != nil {
		return state, err
	}
	defer body.Close()
	err = json.NewDecoder(io.LimitReader(body, 1<<10)).Decode(&state)
	return state, err
}

// WriteVolume creates a volume's directory on a node from a stream of one section.
func (a *Agents) WriteVolume(ctx context.Context, node, name string, stream io.Reader) error {
	return closeBody(a.sendForVolume(ctx, a.slow, node, request{method: http.MethodPut, path: "/volumes/" + name, body: stream}))
}

// ReplaceVolume replaces a volume's data by a stream of one section, and restarts its pods.
// The present data goes to the volume kept.
func (a *Agents) ReplaceVolume(ctx context.Context, node, name, kept string, stream io.Reader) error {
	r := request{method: http.MethodPut, path: "/volumes/" + name + "/replace", query: url.Values{"keep": {kept}}, body: stream}
	return closeBody(a.sendForVolume(ctx, a.slow, node, r))
}

// DeleteStaleVolume deletes a copy that volume.StaleAnnotation lists.
func (a *Agents) DeleteStaleVolume(ctx context.Context, node, name string) error {
	return closeBody(a.sendForVolume(ctx, a.slow, node, request{method: http.MethodDelete, path: "/volumes/" + name}))
}

func closeBody(body io.ReadCloser, err error) error {
	if err != nil {
		return err
	}
	return body.Close()
}

func (a *Agents) sendForVolume(ctx context.Context, client *http.Client, node string, r request) (io.ReadCloser, error) {
	if _, err := a.address(ctx, node); apierrors.IsNotFound(err) {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("node %q is not in the cluster", node))
	}
	return a.send(ctx, client, node, r)
}
