package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// ClusterStatus describes the servers. With digest, each also hashes its state.
func (c *Client) ClusterStatus(ctx context.Context, digest bool) (status api.ClusterStatus, err error) {
	err = c.call(ctx, request{method: http.MethodGet, path: api.PathMembers, query: url.Values{"digest": {strconv.FormatBool(digest)}}}, maxError, &status)
	return status, err
}

// RemoveServer removes a member by its ID. The error is a Conflict if that is refused.
func (c *Client) RemoveServer(ctx context.Context, id string) error {
	return c.call(ctx, request{method: http.MethodDelete, path: api.PathMembers + "/" + url.PathEscape(id)}, maxError, new(struct{}))
}

// CreateServerToken returns a token with which servers join.
func (c *Client) CreateServerToken(ctx context.Context, expires time.Time) (string, error) {
	token := api.ServerToken{Expires: expires}
	body, err := object.Marshal(token)
	if err == nil {
		err = c.call(ctx, request{method: http.MethodPost, path: api.PathServerTokens, body: body}, maxError, &token)
	}
	return token.Token, err
}
