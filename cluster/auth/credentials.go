package auth

import (
	"crypto/rand"
	"crypto/subtle"
	"crypto/tls"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/validity"
	"github.com/writ-dev/writ/internal/atomicfile"
)

// The names of users and groups.
const (
	GroupMasters       = "system:masters"
	GroupNodes         = "system:nodes"
	GroupAuthenticated = "system:authenticated"
	GroupBootstrap     = "system:bootstrappers"

	// NodePrefix and a node's name make its user name.
	NodePrefix = "system:node:"
	// AdminUser is the administrator's kubeconfig, BootstrapUser the nodes'.
	AdminUser     = "writ-admin"
	BootstrapUser = "system:bootstrap:node"
	// ServerUser is the API server towards the node agents.
	ServerUser = "writ-apiserver"
)

// Options say where a cluster's credentials are and what they are for.
type Options struct {
	// Dir holds the authority, the certificates and the token: DATA/pki.
	Dir string
	// Hosts are the names and addresses that the server is reached by;
	// 127.0.0.1, ::1 and localhost are always among them.
	Hosts []string
	// CertFile and KeyFile are an optional certificate from another CA. It is served
	// to clients that ask for one of its DNS names, other than Hosts. Renew rereads it.
	CertFile, KeyFile string
	// Now is the clock; time.Now when nil.
	Now func() time.Time
}

// Credentials are all that a server needs to be itself and to know others. It
// is safe for concurrent use.
type Credentials struct {
	o         Options
	authority *Authority
	token     string
	signing   *signingKeys
	verified  verifiedTokens

	mu        sync.Mutex // guards serving, client, external, servers, namespace
	servers   []string
	namespace string
	external  *tls.Certificate
	serving   *tls.Certificate
	client    *tls.Certificate

	adminMu         sync.Mutex // guards admin, its files and adminGeneration
	adminGeneration string
	admin           adminKubeconfig
}

// adminKubeconfig is the file that WriteAdminKubeconfig last wrote.
type adminKubeconfig struct{ path, server, certificate string }

// Open reads a cluster's credentials, and makes those that are missing or
// about to expire.
func Open(o Options) (*Credentials, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	if err := atomicfile.MkdirAll(o.Dir, credentialDir); err != nil {
		return nil, fmt.Errorf("create credentials directory: %w", err)
	}
	a, err := OpenAuthority(o.Dir, o.Now)
	if err != nil {
		return nil, err
	}
	hosts := []string{"127.0.0.1", "::1", "localhost", "kubernetes", "kubernetes.default", "kubernetes.default.svc"}
	for _, h := range o.Hosts {
		if h != "" && h != "0.0.0.0" && h != "::" && !slices.Contains(hosts, h) {
			hosts = append(hosts, h)
		}
	}
	o.Hosts = hosts
	c := &Credentials{o: o, authority: a, adminGeneration: readAdminGeneration(o.Dir)}
	if c.token, err = openToken(filepath.Join(o.Dir, "node.token")); err != nil {
		return nil, err
	}
	c.signing = &signingKeys{path: filepath.Join(o.Dir, "service-account.keys"), now: o.Now}
	return c, c.Renew()
}

// Renew replaces the certificates in use that have less than a third of their
// life left, and the keys that sign tokens in their time. Run it now and then;
// connections go on.
func (c *Credentials) Renew() error {
	// A clock that is this far off would replace good certificates with unusable ones.
	if err := validity.Check(c.authority.cert, c.o.Now()); err != nil {
		return fmt.Errorf("certificate authority %s: %w; %s", filepath.Join(c.o.Dir, "ca.crt"), err, authorityRemedy)
	}
	if err := c.signing.renew(); err != nil {
		return err
	}
	serving, err := c.pair("server", Subject{Name: servingName, Hosts: c.o.Hosts, ServerOnly: true})
	if err != nil {
		return err
	}
	client, err := c.pair("apiserver-client", Subject{Name: ServerUser})
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.serving, c.client = serving, client
	c.mu.Unlock()
	c.adminMu.Lock()
	defer c.adminMu.Unlock()
	return errors.Join(c.refreshAdminKubeconfig(), c.loadExternal())
}

func (c *Credentials) loadExternal() error {
	if c.o.CertFile == "" {
		return nil
	}
	pair, err := tls.LoadX509KeyPair(c.o.CertFile, c.o.KeyFile)
	if err != nil {
		return fmt.Errorf("load the serving certificate %s: %w", c.o.CertFile, err)
	}
	if !slices.ContainsFunc(pair.Leaf.DNSNames, func(name string) bool { return !slices.Contains(c.o.Hosts, name) }) {
		return fmt.Errorf("the serving certificate %s needs a DNS name of its own: nodes expect the cluster's CA for %s", c.o.CertFile, strings.Join(c.o.Hosts, ", "))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.external = &pair
	return nil
}

// pair reads or makes the certificate kept as name.crt and name.key.
func (c *Credentials) pair(name string, s Subject) (*tls.Certificate, error) {
	p, err := c.stored(name, s)
	if err != nil {
		return nil, err
	}
	cert, err := tls.X509KeyPair(p.Cert, p.Key)
	if err != nil {
		return nil, fmt.Errorf("certificate %s: %w", name, err)
	}
	return &cert, nil
}

func (c *Credentials) stored(name string, s Subject) (Pair, error) {
	certPath, keyPath := filepath.Join(c.o.Dir, name+".crt"), filepath.Join(c.o.Dir, name+".key")
	if p, err := readPair(certPath, keyPath); err == nil && c.authority.fresh(p, s) {
		return p, nil
	}
	p, err := c.authority.Issue(s)
	if err != nil {
		return p, err
	}
	return p, writePair(certPath, keyPath, p)
}

// Authority returns the cluster's certificate authority.
func (c *Credentials) Authority() *Authority { return c.authority }

// ServerTLS is the configuration of the API's listener. Clients may come
// without a certificate; with one it must be of this cluster.
func (c *Credentials) ServerTLS() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		ClientAuth: tls.VerifyClientCertIfGiven,
		ClientCAs:  c.authority.Pool(),
		NextProtos: []string{"h2", "http/1.1"},
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			c.mu.Lock()
			defer c.mu.Unlock()
			if name := hello.ServerName; c.external != nil && c.external.Leaf.VerifyHostname(name) == nil && !slices.Contains(c.o.Hosts, name) {
				return c.external, nil
			}
			return c.serving, nil
		},
	}
}

// NodeTLS is the configuration with which the server calls node agents.
func (c *Credentials) NodeTLS() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		RootCAs:    c.authority.Pool(),
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.client, nil
		},
	}
}

// WriteAdminKubeconfig writes the administrator's kubeconfig for a server URL.
// Renew keeps the certificate in it current.
func (c *Credentials) WriteAdminKubeconfig(path, server string) error {
	c.adminMu.Lock()
	defer c.adminMu.Unlock()
	c.admin = adminKubeconfig{path: path, server: server}
	return c.refreshAdminKubeconfig()
}

func (c *Credentials) refreshAdminKubeconfig() error {
	if c.admin == (adminKubeconfig{}) {
		return nil
	}
	p, err := c.stored("admin", Subject{Name: AdminUser, Groups: []string{GroupMasters}, Generation: c.adminGeneration})
	if err != nil || string(p.Cert) == c.admin.certificate {
		return err
	}
	err = c.writeKubeconfig(c.admin.path, c.admin.server, AdminUser, map[string]any{
		"client-certificate-data": base64.StdEncoding.EncodeToString(p.Cert),
		"client-key-data":         base64.StdEncoding.EncodeToString(p.Key),
	})
	if err == nil {
		c.admin.certificate = string(p.Cert)
	}
	return err
}

// WriteNodeKubeconfig writes the kubeconfig with which nodes join.
func (c *Credentials) WriteNodeKubeconfig(path, server string) error {
	return c.writeKubeconfig(path, server, BootstrapUser, map[string]any{"token": c.token})
}

// SetNamespace sets the namespace that kubeconfigs select from now on.
func (c *Credentials) SetNamespace(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.namespace = name
}

// SetServers sets the members' URLs that kubeconfigs list from now on.
func (c *Credentials) SetServers(urls []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.servers = urls
}

func (c *Credentials) writeKubeconfig(path, server, user string, credential map[string]any) error {
	cluster := map[string]any{"server": server, "certificate-authority-data": base64.StdEncoding.EncodeToString(c.authority.pem)}
	c.mu.Lock()
	namespace := c.namespace
	if len(c.servers) > 1 {
		cluster["extensions"] = []any{map[string]any{"name": api.ExtensionServers, "extension": map[string]any{"urls": c.servers}}}
	}
	c.mu.Unlock()

	context := map[string]any{"cluster": "writ", "user": user}
	if namespace != "" {
		context["namespace"] = namespace
	}

	b, err := yaml.Marshal(map[string]any{
		"apiVersion": "v1", "kind": "Config", "current-context": "writ",
		"clusters": []any{map[string]any{"name": "writ", "cluster": cluster}},
		"users":    []any{map[string]any{"name": user, "user": credential}},
		"contexts": []any{map[string]any{"name": "writ", "context": context}},
	})
	if err != nil {
		return err
	}
	return WriteFile(path, b)
}

// tokenIs compares without telling by its time how much was right; how long the
// token is, is no secret.
func (c *Credentials) tokenIs(s string) bool {
	return len(s) == len(c.token) && subtle.ConstantTimeCompare([]byte(c.token), []byte(s)) == 1
}

func openToken(path string) (string, error) {
	b, err := os.ReadFile(path)
	if err == nil {
		token := strings.TrimSpace(string(b))
		if len(token) < 32 {
			return "", fmt.Errorf("token %s: too short", path)
		}
		return token, nil
	}
	if !errors.Is(err, os.ErrNotExist) {
		return "", fmt.Errorf("read token: %w", err)
	}
	var raw [32]byte
	_, _ = rand.Read(raw[:]) // never fails, see crypto/rand
	token := hex.EncodeToString(raw[:])
	return token, WriteFile(path, []byte(token+"\n"))
}
