package identity

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/jointoken"
)

// Invitation is a new join token and the command that uses it.
type Invitation struct {
	jointoken.Info
	Token   string `json:"token"`
	Server  string `json:"server"`
	Command string `json:"command"`
}

// Invite creates a join token for the server's advertised address.
func Invite(ctx context.Context, c *client.Client, ttl time.Duration) (Invitation, error) {
	info, err := c.ClusterInfo(ctx)
	if err != nil {
		return Invitation{}, err
	}
	expires := time.Now().Add(ttl).UTC().Round(time.Second)
	token, err := jointoken.Create(ctx, c, info.CA, expires)
	if err != nil {
		return Invitation{}, fmt.Errorf("create a join token: %w", err)
	}
	server := cmp.Or(info.Server, c.URL())
	quoted := server
	if strings.Contains(server, "[") { // an IPv6 address looks like a shell pattern
		quoted = "'" + server + "'"
	}
	return Invitation{
		Info: jointoken.Info{ID: token.ID, Expires: expires}, Token: token.Text(), Server: server,
		Command: "writ agent --join " + quoted + " --token " + token.Text(),
	}, nil
}
