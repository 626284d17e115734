package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"

	"github.com/writ-dev/writ/cluster/api"
)

// OpenBackupWithVolumes is like [Client.OpenBackup], but the backup includes the
// volumes and the uploaded images.
func (c *Client) OpenBackupWithVolumes(ctx context.Context) (io.ReadCloser, error) {
	return c.openBackup(ctx, url.Values{"volumes": {"true"}})
}

// ReadVolumeState returns the state of a PersistentVolume's directory on its node.
func (c *Client) ReadVolumeState(ctx context.Context, name string) (state api.VolumeState, err error) {
	err = c.call(ctx, request{method: http.MethodGet, path: api.PathVolumes + url.PathEscape(name)}, maxError, &state)
	return state, c.explainMissingRoute(err)
}

// RestoreVolume creates the missing directory of a PersistentVolume from the backup
// section that write produces. write is called once, and returns before RestoreVolume
// does. The request is not retried.
func (c *Client) RestoreVolume(ctx context.Context, name string, write func(io.Writer) error) error {
	return c.sendVolume(ctx, request{method: http.MethodPut, path: api.PathVolumes + url.PathEscape(name)}, write)
}

// ReplaceVolume is like [Client.RestoreVolume] for a volume that has data. That data becomes
// the new claim keptClaim, and the volume's pods are deleted so that their controllers create
// them again.
func (c *Client) ReplaceVolume(ctx context.Context, name, keptClaim string, write func(io.Writer) error) error {
	r := request{method: http.MethodPut, path: api.PathVolumes + url.PathEscape(name) + "/replace", query: url.Values{"keep": {keptClaim}}}
	return c.sendVolume(ctx, r, write)
}

func (c *Client) sendVolume(ctx context.Context, r request, write func(io.Writer) error) error {
	written := make(chan error, 1)
	body, w := io.Pipe()
	go func() {
		err := write(w)
		w.CloseWithError(err)
		written <- err
	}()
	r.stream = func(w io.Writer) error {
		_, err := io.Copy(w, body)
		return err
	}
	// A stream cannot be repeated, so there is no failover.
	resp, err := c.sendOnce(ctx, c.http, c.servers.listCandidates()[0], r)
	if body.Close(); err == nil {
		err = resp.Body.Close()
	}
	if writeErr := <-written; writeErr != nil && !errors.Is(writeErr, io.ErrClosedPipe) {
		return writeErr
	}
	return err
}
