package membership

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/url"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/auth"
)

// confirmLogin has the leader validate the login token of a request that this server
// answers itself, because its own store may lack a revocation. It fails without a leader.
func (m *Member) confirmLogin(r *http.Request, handler http.Handler, forwarded bool) error {
	if _, isLogin := auth.ParseLoginToken(auth.Bearer(r)); !isLogin {
		return nil
	}

	probe := r.Clone(r.Context())
	probe.Method = http.MethodGet
	probe.URL = &url.URL{Path: "/version"}
	probe.Header = http.Header{"Authorization": {r.Header.Get("Authorization")}}
	probe.Body = http.NoBody
	probe.ContentLength = 0

	answer := &bufferedResponse{header: http.Header{}, code: http.StatusOK}
	if err := m.route(answer, probe, handler, forwarded); err != nil {
		return err
	}
	if answer.code == http.StatusOK || answer.code == http.StatusForbidden { // both follow authentication
		return nil
	}

	refusal := new(apierrors.StatusError)
	if json.Unmarshal(answer.body.Bytes(), &refusal.ErrStatus) != nil || refusal.ErrStatus.Code == 0 {
		return newNoLeaderError()
	}
	return refusal
}

// bufferedResponse is an http.ResponseWriter that keeps the response in memory.
type bufferedResponse struct {
	header http.Header
	code   int
	body   bytes.Buffer
}

func (b *bufferedResponse) Header() http.Header         { return b.header }
func (b *bufferedResponse) WriteHeader(code int)        { b.code = code }
func (b *bufferedResponse) Write(p []byte) (int, error) { return b.body.Write(p) }
