package client

import (
	"context"
	"fmt"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/object"
)

// JoinRequest asks for a node's certificate. The server takes the node's name
// from Name, never from the request's subject.
type JoinRequest struct {
	Name string `json:"name"`
	// CSR is a PEM certificate request; its key stays with the node. Its IP
	// addresses are copied to the certificate.
	CSR []byte `json:"csr"`
	// Persistent says that the node stores its key, so the name stays bound to it
	// after the agent has stopped.
	Persistent bool `json:"persistent,omitempty"`
}

// JoinResult is what a node needs to act as itself.
type JoinResult struct {
	// Certificate is PEM, for calling the API and for serving its calls; CA is
	// the cluster's authority, PEM.
	Certificate []byte `json:"certificate"`
	CA          []byte `json:"ca"`
}

// Join asks for a node certificate. The client must hold the bootstrap token,
// or a node certificate of that same name to renew. The name is bound to the
// request's key; the error is a Conflict if another key has it.
func (c *Client) Join(ctx context.Context, r JoinRequest) (JoinResult, error) {
	return c.requestCertificate(ctx, "/writ/v1/join", r)
}

// RenewNode asks for a certificate for the key that the name is bound to. The
// client needs no credentials. For any other key, the error is Unauthorized.
func (c *Client) RenewNode(ctx context.Context, r JoinRequest) (JoinResult, error) {
	return c.requestCertificate(ctx, "/writ/v1/renew", r)
}

func (c *Client) requestCertificate(ctx context.Context, path string, r JoinRequest) (JoinResult, error) {
	var out JoinResult
	body, err := object.Marshal(r)
	if err != nil {
		return out, apierrors.NewInternalError(err)
	}
	return out, c.call(ctx, request{method: http.MethodPost, path: path, body: body}, maxError, &out)
}

// ClusterInfo is a server's advertised URL and its CA, in PEM.
type ClusterInfo struct {
	Server string `json:"server"`
	CA     []byte `json:"ca"`
}

// ClusterInfo returns what a node needs in order to join. It needs no credentials.
func (c *Client) ClusterInfo(ctx context.Context) (ClusterInfo, error) {
	var info ClusterInfo
	err := c.call(ctx, request{method: http.MethodGet, path: "/writ/v1/cluster-info"}, maxError, &info)
	if apierrors.IsNotFound(err) || apierrors.IsUnauthorized(err) || apierrors.IsForbidden(err) {
		err = fmt.Errorf("%s does not support join tokens (%w); check that it is a current Writ server", c.base.Host, err)
	}
	return info, err
}
