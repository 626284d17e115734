package membership

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/transport"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/consensus"
	"github.com/writ-dev/writ/cluster/jointoken"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/sleep"
)

// joiningFile holds the address of the server to join, until the log names this one.
const joiningFile = "joining"

const joinTimeout = 30 * time.Second

// Join says where a server's data is and which cluster it joins; Server may be empty.
type Join struct {
	Data, PKIDir, RaftDir string
	Server, Token         string
}

// Prepare fetches the cluster's keys for a new server, and reports whether the
// server has yet to be added. On a member the flags change nothing, so they can stay
// in a service file after the token has expired.
func (j Join) Prepare(ctx context.Context) (joining bool, err error) {
	marker := filepath.Join(j.Data, joiningFile)
	shared, incomplete := auth.ReadShared(j.PKIDir)
	if j.Server == "" {
		if exists(marker) && incomplete != nil {
			return false, fmt.Errorf("the join of %s was interrupted; repeat it with --join and --token", j.Data)
		}
		return exists(marker), nil
	}
	address, err := jointoken.ParseServer(j.Server)
	if err != nil {
		return false, err
	}
	token, err := jointoken.Parse(j.Token)
	if err != nil {
		return false, err
	}
	started := exists(filepath.Join(j.RaftDir, "wal"))
	if started && (incomplete != nil || !token.Pins(shared.CA)) {
		return false, fmt.Errorf("%s holds the data of another cluster; join with an empty --data directory, or start without --join", j.Data)
	}
	if started && !exists(marker) {
		return false, nil
	}
	if !started {
		if shared, err = awaitShared(ctx, "https://"+address, token); err != nil {
			return false, fmt.Errorf("join %s: %w", j.Server, err)
		}
	}
	if err := errors.Join(atomicfile.MkdirAll(j.Data, atomicfile.Options{Mode: 0o700}), auth.WriteFile(marker, []byte(address))); err != nil {
		return false, err
	}
	return true, shared.Write(j.PKIDir)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// awaitShared waits out an election, or a server that is still starting.
func awaitShared(ctx context.Context, server string, token jointoken.Token) (auth.Shared, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	for {
		shared, err := fetchShared(ctx, server, token)
		if !apierrors.IsServiceUnavailable(err) || !sleep.For(ctx, time.Second) {
			return shared, err
		}
	}
}

func fetchShared(ctx context.Context, server string, token jointoken.Token) (auth.Shared, error) {
	ca, err := token.FetchCA(ctx, server)
	if err != nil {
		return auth.Shared{}, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	verified := &http.Transport{TLSClientConfig: auth.NewPeerTLS(roots), DisableKeepAlives: true}
	return fetchJSON[auth.Shared](ctx, transport.NewBearerAuthRoundTripper(token.Text(), verified), http.MethodPost, server+api.PathServerJoin)
}

// completeJoin asks the leader to add this server, if Prepare has begun that.
func (m *Member) completeJoin(ctx context.Context) error {
	marker := filepath.Join(m.o.Data, joiningFile)
	through, err := os.ReadFile(marker)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	self := m.o.Node.Self()
	for added := false; !slices.ContainsFunc(m.o.Node.Members(), func(p consensus.Member) bool { return p.ID == self.ID }); {
		if !added {
			attempt, cancel := context.WithTimeout(ctx, joinTimeout)
			err := m.o.Peers.sendMember(attempt, http.MethodPost, string(through), self)
			cancel()
			if apierrors.IsConflict(err) {
				return fmt.Errorf("join %s: %w", through, err)
			}
			if added = err == nil; !added && sleep.For(ctx, time.Second) {
				m.o.Logger.Warn("waiting to join", "server", string(through), "error", err)
			}
		}
		if !sleep.For(ctx, pollInterval) {
			return nil
		}
	}
	return atomicfile.Remove(marker)
}
