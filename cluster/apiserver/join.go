package apiserver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilvalidation "k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/internal/sleep"
)

// The bodies of the join routes; cluster/client has the same.
type (
	joinRequest struct {
		Name       string `json:"name"`
		CSR        []byte `json:"csr"`
		Persistent bool   `json:"persistent"`
	}
	joinResult struct {
		Certificate []byte `json:"certificate"`
		CA          []byte `json:"ca"`
	}
	clusterInfo struct {
		Server string `json:"server"`
		CA     []byte `json:"ca"`
	}
)

const (
	// maxPublicBody bounds the body of a request that needs no credential.
	maxPublicBody = 16 << 10
	// revocationInterval is how long a node's watch may outlive its certificate.
	revocationInterval = 2 * time.Second
)

func (s *Server) serveClusterInfo(w http.ResponseWriter, r *http.Request) {
	s.sendValue(w, r, http.StatusOK, clusterInfo{Server: s.o.AdvertiseURL, CA: s.o.Credentials.Authority().PEM()})
}

// admitKey decides whether the key with a fingerprint may act as a node.
type admitKey func(r *http.Request, q joinRequest, fingerprint string) error

// serveCertificate handles a node's certificate request.
func (s *Server) serveCertificate(admit admitKey) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		out, err := s.signNode(r, admit)
		if err != nil {
			s.fail(w, r, err)
			return
		}
		s.sendValue(w, r, http.StatusOK, out)
	}
}

func (s *Server) signNode(r *http.Request, admit admitKey) (*joinResult, error) {
	if r.Method != http.MethodPost {
		return nil, apierrors.NewMethodNotSupported(anyResource, r.Method)
	}
	b, err := readJSON(r, nil)
	if err != nil {
		return nil, err
	}
	var q joinRequest
	if err := json.Unmarshal(b, &q); err != nil {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("decode join request: %v", err))
	}
	if problems := utilvalidation.IsDNS1123Subdomain(q.Name); len(problems) > 0 {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("node name %q: %s", q.Name, problems[0]))
	}
	if own := callOf(r).user.Node(); own != "" && own != q.Name {
		return nil, apierrors.NewForbidden(anyResource, q.Name, fmt.Errorf("node %q may only renew its own certificate", own))
	}
	csr, err := auth.ParseNodeRequest(q.CSR)
	if err != nil {
		return nil, apierrors.NewBadRequest(err.Error())
	}
	if err := admit(r, q, auth.Fingerprint(csr.RawSubjectPublicKeyInfo)); err != nil {
		return nil, err
	}
	a := s.o.Credentials.Authority()
	cert, err := a.SignNode(q.Name, q.CSR)
	if err != nil {
		return nil, apierrors.NewBadRequest(err.Error())
	}
	s.o.Logger.Info("issued node certificate", "node", q.Name)
	return &joinResult{Certificate: cert, CA: a.PEM()}, nil
}

// bindKey admits a key for a free name. A node may also replace its own key.
func (s *Server) bindKey(r *http.Request, q joinRequest, fingerprint string) error {
	binding := registry.NodeKeyBinding{Fingerprint: fingerprint, Persistent: q.Persistent}
	if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		binding.Previous = auth.Fingerprint(r.TLS.PeerCertificates[0].RawSubjectPublicKeyInfo)
	}
	return s.o.Registry.As(registry.System).BindNodeKey(r.Context(), q.Name, binding)
}

// requireBoundKey admits renewals. The request's signature is its only
// credential, so a node can renew an expired certificate. Replaying a request
// yields a certificate that is useless without the key.
func (s *Server) requireBoundKey(_ *http.Request, q joinRequest, fingerprint string) error {
	if bound, _ := s.o.Registry.As(registry.System).NodeKey(q.Name); bound != fingerprint {
		return revokedError(q.Name)
	}
	return nil
}

// checkRevocation validates the client certificate of a node's request.
func (s *Server) checkRevocation(r *http.Request, node string) error {
	if auth.IsRevoked(s.o.Registry.As(registry.System), node, r.TLS.PeerCertificates[0]) {
		return revokedError(node)
	}
	return nil
}

// cancelOnRevocation ends a node's long-running request when its Node is deleted.
func (s *Server) cancelOnRevocation(r *http.Request, node string) (_ *http.Request, stop func()) {
	ctx, cancel := context.WithCancel(r.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer cancel()
		for s.checkRevocation(r, node) == nil {
			if !sleep.For(ctx, revocationInterval) {
				return
			}
		}
	}()
	return r.WithContext(ctx), func() { cancel(); <-done }
}

func revokedError(node string) error {
	err := apierrors.NewUnauthorized(fmt.Sprintf("the certificate of node %q is revoked: its Node was deleted, or the name belongs to another key; join again with the line that 'writ token create' prints", node))
	err.ErrStatus.Details = &metav1.StatusDetails{Causes: []metav1.StatusCause{{Type: api.CauseRevoked}}}
	return err
}

// unauthorizedError hides why authentication failed, unless err is meant for the client.
func unauthorizedError(err error) error {
	if status, ok := errors.AsType[*apierrors.StatusError](err); ok && apierrors.IsUnauthorized(status) {
		return status
	}
	return apierrors.NewUnauthorized("Unauthorized")
}
