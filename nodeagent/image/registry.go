package image

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"syscall"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"github.com/writ-dev/writ/internal/atomicfile"
)

const (
	// maxAttempts bounds the tries of one request or download.
	maxAttempts         = 4
	defaultRetryDelay   = 500 * time.Millisecond
	defaultStallTimeout = 2 * time.Minute
)

// remoteOptions configure a client that retries on 429 and 5xx.
func (s *Store) remoteOptions(auth authn.Authenticator) []remote.Option {
	return []remote.Option{
		remote.WithAuth(auth), remote.WithUserAgent("writ"), remote.WithTransport(rangeTransport{remote.DefaultTransport}),
		remote.WithRetryBackoff(remote.Backoff{Duration: s.retryDelay, Factor: 2, Jitter: 0.2, Steps: maxAttempts}),
	}
}

// httpStatus returns the status of a registry's error response, or 0.
func httpStatus(err error) int {
	if response, ok := errors.AsType[*transport.Error](err); ok {
		return response.StatusCode
	}
	return 0
}

// explainError adds the cause and the remedy to an error from a registry.
func (at location) explainError(err error) error {
	host := at.actual.Context().RegistryStr()
	login := "run `docker login " + host + "` or `podman login`, or give the pod valid imagePullSecrets"
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, unreachable := errors.AsType[*net.OpError](err)
	var advice string
	switch status := httpStatus(err); {
	case status == http.StatusNotFound:
		advice = "has no such image; check the name and tag, or add it with `writ image build` or `writ image load`"
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		advice = "denied access: the credentials are wrong or missing, or the repository does not exist; check the name, then " + login
	case status == http.StatusTooManyRequests:
		advice = "is rate limiting requests (429); wait, set a mirror in " + MirrorsEnv + ", " + login
	case status >= http.StatusInternalServerError:
		advice = "is unavailable; try again later, or set a mirror in " + MirrorsEnv
	case untrusted:
		advice = "has an untrusted certificate; add its CA to the system's trust store, or set SSL_CERT_FILE"
	case unreachable, errors.Is(err, errStalled), strings.Contains(err.Error(), "server gave HTTP response"):
		advice = "is unreachable; check the network, HTTPS_PROXY and " + MirrorsEnv + ", or add the image with `writ image load`"
	default:
		return err
	}
	if named := at.named.Context().RegistryStr(); named != host {
		host += " (mirror of " + named + ")"
	}
	return fmt.Errorf("registry %s %s (%w)", host, advice, err)
}

// explainDiskFull adds the remedy to an error that a full disk caused.
func (s *Store) explainDiskFull(err error) error {
	// The name of a temporary file would make each retry a different event.
	if errno, ok := errors.AsType[syscall.Errno](err); ok && atomicfile.IsDiskFull(errno) {
		err = errno
	}
	if atomicfile.IsDiskFull(err) {
		return fmt.Errorf("the disk that holds %s is full; free space, for example with `writ image prune` (%w)", s.dir, err)
	}
	return err
}
