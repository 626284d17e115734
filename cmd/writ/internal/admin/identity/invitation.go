package identity

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/jointoken"
	"github.com/writ-dev/writ/cmd/writ/internal/admin/setup"
)

// Invitation is a new join token and the command that uses it.
type Invitation struct {
	jointoken.Info
	Token   string `json:"token"`
	Server  string `json:"server"`
	Command string `json:"command"`
	// Advice is for people: the alternatives to Command.
	Advice string `json:"-"`
}

// Invite creates a join token for the server's advertised address.
func Invite(ctx context.Context, c *client.Client, ttl time.Duration) (Invitation, error) {
	return createInvitation(ctx, c, ttl, false)
}

// InviteServer is Invite for further servers.
func InviteServer(ctx context.Context, c *client.Client, ttl time.Duration) (Invitation, error) {
	return createInvitation(ctx, c, ttl, true)
}

func createToken(ctx context.Context, c *client.Client, ca []byte, expires time.Time, forServers bool) (jointoken.Token, error) {
	if !forServers {
		return jointoken.Create(ctx, c, ca, expires)
	}
	text, err := c.CreateServerToken(ctx, expires)
	if err != nil {
		return jointoken.Token{}, err
	}
	return jointoken.Parse(text)
}

func createInvitation(ctx context.Context, c *client.Client, ttl time.Duration, forServers bool) (Invitation, error) {
	info, err := c.ClusterInfo(ctx)
	if err != nil {
		return Invitation{}, err
	}
	expires := time.Now().Add(ttl).UTC().Round(time.Second)
	token, err := createToken(ctx, c, info.CA, expires, forServers)
	if err != nil {
		return Invitation{}, fmt.Errorf("create a join token: %w", err)
	}
	server := cmp.Or(info.Server, c.URL())
	join := setup.Join{Server: server, Token: token.Text(), ForServers: forServers}
	return Invitation{
		ID: token.ID, Expires: expires, ForServers: forServers, Token: token.Text(), Server: server,
		Command: join.FormatCommand(), Advice: join.FormatAdvice(),
	}, nil
}
