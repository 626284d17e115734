package membership

import (
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/consensus"
	"github.com/writ-dev/writ/internal/sleep"
)

const noLeader = "this server has no leader: an election is under way, or it cannot reach a majority of the servers; on a server, run 'writ status' with its admin.kubeconfig, which needs no leader"

// electionWaits is how many election timeouts a request waits for a leader.
const electionWaits = 5

func newNoLeaderError() error {
	err := apierrors.NewServiceUnavailable(noLeader)
	err.ErrStatus.Details = &metav1.StatusDetails{RetryAfterSeconds: 1}
	return err
}

func newLostLeaderError() error {
	err := apierrors.NewServiceUnavailable(api.MessageLeaderLost)
	err.ErrStatus.Details = &metav1.StatusDetails{Causes: []metav1.StatusCause{{Type: api.CauseLeaderLost}}}
	return err
}

// Wrap puts the Member in front of the API's handler.
func (m *Member) Wrap(handler http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r, forwarded, err := restoreClient(r)
		if err == nil {
			err = m.route(w, r, handler, forwarded)
		}
		if err != nil {
			writeError(w, err)
		}
	})
}

func (m *Member) route(w http.ResponseWriter, r *http.Request, handler http.Handler, forwarded bool) error {
	if members := m.o.Node.Members(); len(members) > 1 && !forwarded {
		urls := make([]string, len(members))
		for i, member := range members {
			urls[i] = "https://" + member.Address
		}
		w.Header().Set(api.HeaderServers, strings.Join(urls, ","))
	}
	if strings.HasPrefix(r.URL.Path, pathPeer) && !auth.IsPeer(r.TLS) {
		return newRefusal(http.StatusForbidden, "this route is for the cluster's servers")
	}
	if strings.HasPrefix(r.URL.Path, pathPeerImages) {
		return m.servePeerImages(w, r, forwarded)
	}
	switch r.URL.Path {
	case pathPeerRaft, pathPeerStatus:
		return m.servePeer(w, r)
	case "/metrics", api.PathMembers: // needed most without a leader
		if err := m.confirmLogin(r, handler, forwarded); err != nil {
			return err
		}
		handler.ServeHTTP(w, r)
		return nil
	case "/healthz", "/livez":
		handler.ServeHTTP(w, r)
		return nil
	case pathPeerMember:
		handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if err := m.putMember(w, r); err != nil {
				writeError(w, err)
			}
		})
	}
	for arrived := time.Now(); ; {
		if term := m.serving.Load(); term != nil && !term.Ended() && m.serveAsLeader(w, r, handler, term) {
			return nil
		}
		// A request makes one hop, or two when it waited here during a handover.
		leader, _ := m.o.Node.Leader()
		if leader.ID != "" && leader.ID != m.o.Node.Self().ID {
			if forwarded && time.Since(arrived) < pollInterval {
				return newNoLeaderError()
			}
			if done, err := m.forward(w, r, leader); done {
				return err
			}
		}
		if time.Since(arrived) > electionWaits*m.o.ElectionTimeout || !sleep.For(r.Context(), pollInterval) {
			return newNoLeaderError()
		}
	}
}

// serveAsLeader returns false if the request was not touched because the term is over.
func (m *Member) serveAsLeader(w http.ResponseWriter, r *http.Request, handler http.Handler, term *consensus.Term) bool {
	ctx, cancel := term.Bind(r.Context())
	defer cancel()
	arrived := time.Now()
	confirm := func() error { return term.Confirm(ctx, arrived) }
	if r.Method == http.MethodGet || isUpgrade(r) {
		if confirm() != nil {
			return false
		}
	} else {
		m.writes.Add(1)
		defer m.writes.Add(-1)
		if m.serving.Load() != term { // StepDown may not have counted it
			return false
		}
		w = &confirmingWriter{ResponseWriter: w, confirm: confirm}
	}
	handler.ServeHTTP(w, r.WithContext(ctx))
	return true
}

// confirmingWriter confirms the term before the response to a write. A commit has
// done that already, but a conflict, a dry run or a write without a change is a read.
type confirmingWriter struct {
	http.ResponseWriter
	confirm func() error
	begun   bool
	err     error
}

func (w *confirmingWriter) WriteHeader(code int) {
	if w.begun {
		return
	}
	if w.begun = true; code < http.StatusInternalServerError {
		w.err = w.confirm()
	}
	if w.err == nil {
		w.ResponseWriter.WriteHeader(code)
		return
	}
	clear(w.Header())
	writeError(w.ResponseWriter, newLostLeaderError())
}

func (w *confirmingWriter) Write(b []byte) (int, error) {
	if w.WriteHeader(http.StatusOK); w.err != nil {
		return 0, w.err
	}
	return w.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (w *confirmingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
