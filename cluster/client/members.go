package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// ClusterStatus returns the status of the cluster's servers. If digest is true, each
// server also reports a digest of its state.
func (c *Client) ClusterStatus(ctx context.Context, digest bool) (status api.ClusterStatus, err error) {
	err = c.call(ctx, request{method: http.MethodGet, path: api.PathMembers, query: url.Values{"digest": {strconv.FormatBool(digest)}}}, maxError, &status)
	return status, c.explainMissingRoute(err)
}

// NodeHealth returns the health report of every node's agent.
func (c *Client) NodeHealth(ctx context.Context) (nodes []api.NodeHealth, err error) {
	err = c.call(ctx, request{method: http.MethodGet, path: api.PathNodeHealth}, maxObject, &nodes)
	return nodes, err
}

// CheckHealth has the leader run the health checks, and returns a Report of package
// cluster/health.
func (c *Client) CheckHealth(ctx context.Context) (report json.RawMessage, err error) {
	err = c.call(ctx, request{method: http.MethodGet, path: api.PathHealth}, maxList, &report)
	return report, err
}

// OpenBackup streams a backup of the cluster, without volumes or uploaded images. The
// caller must verify and close it.
func (c *Client) OpenBackup(ctx context.Context) (io.ReadCloser, error) {
	return c.openBackup(ctx, nil)
}

func (c *Client) openBackup(ctx context.Context, query url.Values) (io.ReadCloser, error) {
	resp, err := c.send(ctx, request{method: http.MethodGet, path: api.PathBackup, query: query, accept: "*/*"})
	if err != nil {
		return nil, c.explainMissingRoute(err)
	}
	return resp.Body, nil
}

func (c *Client) explainMissingRoute(err error) error {
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("%s is not a current Writ server: %w", c.base.Host, err)
	}
	return err
}

// RemoveServer removes the server with the given member ID from the cluster. The error
// is Conflict if the removal is rejected, or if an earlier attempt, whose response was
// lost, has already removed it.
func (c *Client) RemoveServer(ctx context.Context, id string) error {
	return c.call(ctx, request{method: http.MethodDelete, path: api.PathMembers + "/" + url.PathEscape(id), repeatable: true}, maxError, new(struct{}))
}

// CreateServerToken returns a token with which servers can join the cluster until the
// given time.
func (c *Client) CreateServerToken(ctx context.Context, expires time.Time) (string, error) {
	token := api.ServerToken{Expires: expires}
	body, err := object.Marshal(token)
	if err == nil {
		err = c.call(ctx, request{method: http.MethodPost, path: api.PathServerTokens, body: body}, maxError, &token)
	}
	return token.Token, err
}

// ReadProtocol returns the protocol levels of the members of Writ's cluster.
func (c *Client) ReadProtocol(ctx context.Context) (*api.ProtocolReport, error) {
	report := new(api.ProtocolReport)
	err := c.call(ctx, request{method: http.MethodGet, path: api.PathProtocol}, maxObject, report)

	// A leader of level 0 forbids an unknown path to everyone but administrators.
	if err != nil && !apierrors.IsNotFound(err) && !apierrors.IsForbidden(err) {
		return nil, fmt.Errorf("read the cluster's protocol levels: %w", err)
	}
	return report, nil
}
