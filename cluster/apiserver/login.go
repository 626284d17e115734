package apiserver

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/rbac"
	"github.com/writ-dev/writ/cluster/registry"
)

// recheckInterval is how long a request may outlive a person's credential.
const recheckInterval = time.Second

// auditRejection is the audit annotation that says why a person's credential was rejected.
const auditRejection = "writ.dev/rejected-credential"

// rejectionError says why a person's credential is not valid any more, and what to do.
type rejectionError struct{ *apierrors.StatusError }

func (e rejectionError) Unwrap() error { return e.StatusError }

func newRejection(format string, args ...any) error {
	return rejectionError{apierrors.NewUnauthorized(fmt.Sprintf(format, args...))}
}

// report repeats the message in the audit log and in a warning, because kubectl drops
// the body of a rejected discovery request.
func (e rejectionError) report(w http.ResponseWriter, a *record) {
	a.annotate(auditRejection, e.Error())
	if warning, err := utilnet.NewWarningHeader(299, "-", e.Error()); err == nil {
		w.Header().Add("Warning", warning)
	}
}

// authenticateLogin returns the person who holds a token. Without the right secret,
// the error does not reveal whether the Login exists.
func (s *Server) authenticateLogin(ctx context.Context, token auth.LoginToken) (auth.User, error) {
	login, err := getTyped[api.Login](ctx, s.o.Registry.As(registry.System), api.LoginKind.Key("", token.Name))
	if err != nil && !apierrors.IsNotFound(err) {
		return auth.User{}, err
	}

	if err != nil || !token.Matches(login) || login.DeletionTimestamp != nil {
		return auth.User{}, newRejection("login %q was revoked or replaced, or the cluster was restored from an earlier backup; ask an administrator for a new kubeconfig from 'writ login create'", token.Name)
	}
	if !login.IsValid(time.Now()) {
		return auth.User{}, newRejection("login %q expired at %s; ask an administrator for a new kubeconfig from 'writ login create --replace'", login.Name, login.Spec.Expires.UTC().Format(time.RFC3339))
	}
	return auth.User{Name: login.Username(), UID: string(login.UID), Groups: []string{auth.GroupAuthenticated}}, nil
}

// checkAdminGeneration validates the client certificate of an administrator's request.
func (s *Server) checkAdminGeneration(r *http.Request) error {
	cert := r.TLS.PeerCertificates[0]
	generation := auth.CertificateGeneration(cert)

	// A server that starts without a leader has not replayed its log, so its store may be
	// from before a rotation. Root must still be able to read its status.
	if s.o.HasLeader != nil && !s.o.HasLeader() {
		if s.o.Credentials.IsOwnAdmin(cert) {
			return nil
		}
		if generation != s.o.Credentials.AdminGeneration() {
			return newRejection("this administrator's kubeconfig was revoked, or this server has no leader and has missed a rotation; use the admin.kubeconfig in its data directory")
		}
	}

	if generation == s.o.Registry.As(registry.System).AdminGeneration() {
		return nil
	}
	return newRejection("this administrator's kubeconfig was revoked, or the cluster was restored from an earlier backup; copy admin.kubeconfig or remote.kubeconfig from a server's data directory again")
}

func isLogin(u auth.User) bool { return strings.HasPrefix(u.Name, api.LoginUserPrefix) }

// isAdministrator reports whether u is in system:masters, or a Login with every right.
// The latter is not put in that group, whose members history does not name.
func (s *Server) isAdministrator(u auth.User) bool {
	if u.In(auth.GroupMasters) {
		return true
	}
	if !isLogin(u) {
		return false
	}

	held := s.o.Registry.Roles().Held(rbac.User{Name: u.Name, Groups: u.Groups}, "")
	return len(rbac.Missing(held, rbac.Everything)) == 0
}

// cancelOnRejection ends a request when its credential is revoked or expires. Most
// requests end before the first check, so it uses a timer instead of a goroutine.
func (s *Server) cancelOnRejection(r *http.Request) (_ *http.Request, stop func()) {
	ctx, cancel := context.WithCancelCause(r.Context())

	// Handlers change the headers, so the checks use a copy of the credential.
	credential := &http.Request{URL: &url.URL{Path: r.URL.Path}, TLS: r.TLS, Header: http.Header{"Authorization": {r.Header.Get("Authorization")}}}

	var recheck func()
	recheck = func() {
		if ctx.Err() != nil {
			return
		}
		if _, err := s.authenticate(credential); err != nil {
			cancel(err)
			return
		}
		time.AfterFunc(recheckInterval, recheck)
	}

	first := time.AfterFunc(recheckInterval, recheck)
	return r.WithContext(ctx), func() {
		first.Stop()
		cancel(nil)
	}
}
