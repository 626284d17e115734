package localcluster

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/host"
	"github.com/writ-dev/writ/cmd/writ/internal/quickstart"
	"github.com/writ-dev/writ/cmd/writ/internal/terminal"
	"github.com/writ-dev/writ/nodeagent"
	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/nodeagent/runtime/sandbox"
)

// RunAgent joins a cluster and runs pods until ctx ends.
func RunAgent(ctx context.Context, ui *terminal.Printer, o AgentOptions) (err error) {
	if done, err := enterNamespace(); done {
		return err
	}
	quickstart.Stay()
	o.Name = cmp.Or(o.Name, defaultNodeName())
	var volumeDir string
	if o.Dir == "" {
		state, stateErr := host.StateDir()
		if stateErr != nil {
			return fmt.Errorf("find a directory for persistent volumes: %w; name one with --dir", stateErr)
		}
		volumeDir = filepath.Join(state, "nodes", o.Name, "persistent-volumes")
		if o.Dir, err = os.MkdirTemp("", "writ-agent-"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(o.Dir)) }()
	}
	return serveNode(ctx, o, volumeDir, func() { ui.Step("joined", "as node %s", o.Name) })
}

// serveNode runs the agent, and calls joined once the node has its certificate.
func serveNode(ctx context.Context, o AgentOptions, volumeDir string, joined func()) error {
	open := host.OpenImages
	if o.ImageDir != "" {
		open = func() (*image.Store, error) { return image.Open(o.ImageDir) }
	}
	images, err := open()
	if err != nil {
		return err
	}
	own, serving, err := joinCluster(ctx, o.Kubeconfig, o.Name)
	if err != nil {
		return fmt.Errorf("join the cluster: %w", err)
	}
	defer own.Close()
	server, err := url.Parse(own.URL())
	if err != nil {
		return err
	}
	rt, err := sandbox.New(sandbox.Options{Dir: o.Dir, Images: images, Logger: o.Logger})
	if err != nil {
		return err
	}
	joined()
	err = nodeagent.Run(ctx, nodeagent.Options{
		Name: o.Name, Client: own, Runtime: rt, Dir: o.Dir, VolumeDir: volumeDir, TLS: serving, CA: own.CA(), Logger: o.Logger,
		APIAddress: net.JoinHostPort(server.Hostname(), cmp.Or(server.Port(), "443")),
		HTTPPort:   o.HTTPPort, HTTPSPort: o.HTTPSPort, DNSServer: o.DNSServer,
	})
	return errors.Join(err, rt.Close())
}

// joinCluster exchanges the bootstrap token for the node's client and serving certificate.
// The key never leaves the process.
func joinCluster(ctx context.Context, kubeconfig, name string) (*client.Client, *tls.Config, error) {
	bootstrap, err := client.LoadKubeconfig(kubeconfig)
	if err != nil {
		return nil, nil, err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{
		Subject:     pkix.Name{CommonName: "system:node:" + name, Organization: []string{"system:nodes"}},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		DNSNames:    []string{name},
	}, key)
	if err != nil {
		return nil, nil, fmt.Errorf("node name %q: %w", name, err)
	}
	c, err := client.New(bootstrap)
	if err != nil {
		return nil, nil, err
	}
	defer c.Close()
	got, err := c.Join(ctx, client.JoinRequest{
		Name: name, CSR: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: csr}),
	})
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, err
	}
	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	pair, err := tls.X509KeyPair(got.Certificate, keyPEM)
	if err != nil {
		return nil, nil, fmt.Errorf("certificate from the server: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(got.CA) {
		return nil, nil, errors.New("certificate authority from the server: no PEM certificate in it")
	}
	own, err := client.New(client.Config{Server: bootstrap.Server, CA: got.CA, Cert: got.Certificate, Key: keyPEM})
	if err != nil {
		return nil, nil, err
	}
	serving := &tls.Config{
		MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair},
		ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert,
	}
	return own, serving, nil
}

// enterNamespace reruns the command in a user namespace if it lacks the privileges to
// create network namespaces. In that case done is true.
func enterNamespace() (done bool, err error) {
	if sandbox.Privileged() {
		return false, nil
	}
	code, err := sandbox.Reenter(os.Args[1:])
	if err == nil && code != 0 {
		err = terminal.ExitError(code)
	}
	return true, err
}

func defaultNodeName() string {
	if h, err := os.Hostname(); err == nil && h != "" {
		return strings.ToLower(h)
	}
	return "node"
}
