package membership

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/apiserver"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/consensus"
	"github.com/writ-dev/writ/cluster/jointoken"
	"github.com/writ-dev/writ/cluster/store"
)

// Routes returns the routes that manage the servers.
func (m *Member) Routes() []apiserver.Route {
	return []apiserver.Route{
		{Pattern: "GET " + api.PathMembers, Serve: m.serveStatus},
		{Pattern: "DELETE " + api.PathMembers + "/{id}", Serve: m.removeMember, AdminOnly: true},
		{Pattern: "GET " + api.PathBackup, Serve: m.serveBackup, AdminOnly: true},
		{Pattern: "POST " + api.PathServerTokens, Serve: m.createToken, AdminOnly: true},
		{Pattern: "POST " + api.PathServerJoin, Serve: m.shareCredentials},
	}
}

func (m *Member) createToken(w http.ResponseWriter, r *http.Request) error {
	var t api.ServerToken
	if err := json.NewDecoder(r.Body).Decode(&t); err != nil || !t.Expires.After(time.Now()) {
		return apierrors.NewBadRequest(`the body must be JSON with "expires", a time in the future`)
	}
	token, err := jointoken.CreateForServer(r.Context(), m.o.System, m.o.Credentials.Authority().PEM(), t.Expires)
	if err != nil {
		return err
	}
	t.Token = token.Text()
	return writeJSON(w, http.StatusOK, t)
}

func (m *Member) shareCredentials(w http.ResponseWriter, r *http.Request) error {
	token, err := jointoken.Parse(auth.Bearer(r))
	if err != nil {
		return apierrors.NewUnauthorized(err.Error())
	}
	if err := jointoken.VerifyForServer(r.Context(), m.o.System, token, time.Now()); err != nil {
		return err
	}
	shared, err := m.o.Credentials.Shared()
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, shared)
}

// putMember adds a server, or records its new address, if the leader can reach it.
func (m *Member) putMember(w http.ResponseWriter, r *http.Request) error {
	peer, change := consensus.Peer{ID: r.URL.Query().Get("id"), Address: r.URL.Query().Get("address")}, m.o.Node.AddMember
	members := m.o.Node.Members()
	if r.Method == http.MethodPut {
		if change = m.o.Node.MoveMember; !slices.ContainsFunc(members, func(p consensus.Member) bool { return p.ID == peer.ID }) {
			return m.reportRemoval(r.Context(), peer)
		}
	}
	// A member may take over another's former address: the dial proves who is there.
	if i := slices.IndexFunc(members, func(p consensus.Member) bool { return p.Address == peer.Address && p.ID != peer.ID }); i >= 0 && r.Method != http.MethodPut {
		return newRefusal(http.StatusConflict, "the address %s belongs to server %s; choose another with --advertise, or run 'writ server remove %[2]s' first", peer.Address, members[i].ID)
	}
	ctx, cancel := context.WithTimeout(r.Context(), dialTimeout)
	defer cancel()
	c, err := m.o.Peers.dialAddress(ctx, peer)
	if r.Context().Err() != nil {
		return newNoLeaderError()
	} else if err != nil {
		return newRefusal(http.StatusConflict, "the leader cannot reach this server at %s: %v; check --listen, --advertise and the firewall", peer.Address, err)
	}
	_ = c.Close()

	err = change(r.Context(), peer)
	if err == nil && r.Method != http.MethodPut {
		m.recordDeclarations(r.Context()) // either server may fail right after the join
	}
	return writeOutcome(w, err)
}

// reportRemoval tells a server to stop, once its removal is certain to be committed.
func (m *Member) reportRemoval(ctx context.Context, peer consensus.Peer) error {
	if m.o.Node.Barrier(ctx) != nil {
		return newNoLeaderError()
	}
	return newRefusal(http.StatusGone, "%s is not a member", peer.ID)
}

func (m *Member) removeMember(w http.ResponseWriter, r *http.Request) error {
	// A leader that removes itself ends its term, and with it the request's context.
	return writeOutcome(w, m.o.Node.RemoveMember(context.WithoutCancel(r.Context()), r.PathValue("id")))
}

func writeOutcome(w http.ResponseWriter, err error) error {
	switch {
	case errors.Is(err, consensus.ErrMembership):
		return newRefusal(http.StatusConflict, "%v", err)
	case errors.Is(err, store.ErrNotLeader):
		return newNoLeaderError()
	case err != nil:
		return newLostLeaderError()
	}
	return writeJSON(w, http.StatusOK, struct{}{})
}
