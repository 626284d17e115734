package client

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	_ "k8s.io/client-go/plugin/pkg/client/auth" // kubectl's auth providers
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/client-go/util/cert"

	"github.com/writ-dev/writ/cluster/api"
)

// ConnectOptions select a kubeconfig and one of its contexts.
type ConnectOptions struct {
	// Kubeconfig is the path of a kubeconfig file. See OpenKubeconfig for the default.
	Kubeconfig string
	// Context is the name of a context. The default is the current context.
	Context string
}

// Connection is a client and the kubeconfig context that it was created from.
type Connection struct {
	// Client is the client for the context's cluster and user.
	Client *Client
	// Context is the name of the context. It is empty if a pod's service account is
	// used.
	Context string
	// Namespace is the context's namespace, or "default".
	Namespace string
	// Server is the base URL, without credentials.
	Server string
	// Members are the URLs of all servers, if the kubeconfig lists them.
	Members []string
}

// String names the cluster for plans and prompts.
func (c *Connection) String() string {
	if c.Context == "" {
		return c.Server
	}
	return fmt.Sprintf("context %s (%s)", c.Context, c.Server)
}

// Connect creates a client from a kubeconfig, as kubectl does, including support for
// exec plugins and OIDC. It is [OpenKubeconfig] followed by [Kubeconfig.Connect], and
// sends no request.
func Connect(o ConnectOptions) (*Connection, error) {
	k, err := OpenKubeconfig(o.Kubeconfig)
	if err != nil {
		return nil, err
	}
	return k.Connect(o.Context)
}

// Kubeconfig is the merged content of kubeconfig files.
type Kubeconfig struct {
	// Skipped are the files listed in $KUBECONFIG that do not exist.
	Skipped []string
	// CacheDir, if set, is the directory in which clients cache the addresses of
	// their cluster's servers.
	CacheDir string

	files  []string
	config *clientcmdapi.Config
}

// KubeconfigFromEnv returns the files in $WRIT_KUBECONFIG, or else in $KUBECONFIG.
func KubeconfigFromEnv() []string {
	list := cmp.Or(os.Getenv("WRIT_KUBECONFIG"), os.Getenv("KUBECONFIG"))
	return slices.DeleteFunc(filepath.SplitList(list), func(file string) bool { return file == "" })
}

// OpenKubeconfig reads the kubeconfig at path. If path is empty, it merges the files
// of [KubeconfigFromEnv] or, if there are none, reads ~/.kube/config. A file that is
// named by path or $WRIT_KUBECONFIG must exist. Of the files in $KUBECONFIG, which is
// shared with kubectl, at least one must exist.
func OpenKubeconfig(path string) (*Kubeconfig, error) {
	k := &Kubeconfig{files: []string{path}}
	if path == "" {
		k.files = KubeconfigFromEnv()
	}
	for _, file := range k.files {
		if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
			k.Skipped = append(k.Skipped, file)
			if len(k.Skipped) == len(k.files) || os.Getenv("WRIT_KUBECONFIG") != "" {
				return nil, fmt.Errorf("read kubeconfig: %w", err)
			}
		}
	}
	if len(k.files) == 0 {
		k.files = []string{clientcmd.RecommendedHomeFile}
	}
	var err error
	if k.config, err = (&clientcmd.ClientConfigLoadingRules{Precedence: k.files}).Load(); err != nil {
		return nil, fmt.Errorf("read kubeconfig: %w", err)
	}
	return k, nil
}

// String returns the paths of the files, separated as in $KUBECONFIG.
func (k *Kubeconfig) String() string { return strings.Join(k.files, string(filepath.ListSeparator)) }

// Context describes a kubeconfig context.
type Context struct {
	// Name is the name of the context, Server is the URL of its cluster, and Namespace
	// is its namespace, if it sets one.
	Name, Server, Namespace string
	// Current reports whether this is the current context.
	Current bool
	// Members are the URLs of all servers, if the kubeconfig lists them.
	Members []string
}

// Contexts returns all contexts, sorted by name.
func (k *Kubeconfig) Contexts() []Context {
	var all []Context
	for _, name := range slices.Sorted(maps.Keys(k.config.Contexts)) {
		context := k.config.Contexts[name]
		c := Context{Name: name, Namespace: context.Namespace, Current: name == currentContext(k.config)}
		if cluster := k.config.Clusters[context.Cluster]; cluster != nil {
			c.Server, c.Members = cluster.Server, readServers(cluster)
		}
		all = append(all, c)
	}
	return all
}

// Connect creates a client for the named context, or for the current one if context is
// empty. In a pod without ~/.kube/config, it uses the pod's service account.
func (k *Kubeconfig) Connect(context string) (*Connection, error) {
	context = cmp.Or(context, currentContext(k.config))
	// An auth provider saves refreshed tokens here. The old refresh token may no longer be valid.
	files := &clientcmd.ClientConfigLoadingRules{Precedence: k.files}
	var loader clientcmd.ClientConfig = clientcmd.NewNonInteractiveClientConfig(*k.config, context, &clientcmd.ConfigOverrides{}, files)
	if context == "" && clientcmdapi.IsConfigEmpty(k.config) && k.String() == clientcmd.RecommendedHomeFile {
		loader = clientcmd.NewNonInteractiveDeferredLoadingClientConfig(&clientcmd.ClientConfigLoadingRules{}, &clientcmd.ConfigOverrides{})
	} else if _, _, err := resolveContext(k.config, context); err != nil {
		return nil, fmt.Errorf("read kubeconfig %s: %w", k, err)
	}
	c, err := k.newConnection(loader, context)
	if clientcmd.IsEmptyConfig(err) {
		err = errors.New("no cluster is configured")
	}
	if err != nil {
		return nil, fmt.Errorf("read kubeconfig %s: %w", k, err)
	}
	return c, nil
}

func (k *Kubeconfig) newConnection(loader clientcmd.ClientConfig, context string) (*Connection, error) {
	config, err := loader.ClientConfig()
	if err != nil {
		return nil, err
	}
	namespace, _, err := loader.Namespace()
	if err != nil {
		return nil, err
	}
	config.UserAgent = api.ManagerApply
	transport, err := rest.TransportFor(config)
	if err != nil {
		return nil, err
	}
	server, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, err
	}
	c, err := Over(server.String(), newHTTPClient(transport))
	if err != nil {
		return nil, err
	}
	if err := rest.LoadTLSFiles(config); err != nil {
		return nil, err
	}
	if chain, err := cert.ParseCertsPEM(config.CertData); err == nil {
		c.certificate = new(func() *x509.Certificate { return chain[0] })
	}
	server.User = nil
	connection := &Connection{Client: c, Context: context, Namespace: namespace, Server: strings.TrimSuffix(server.String(), "/")}
	if cluster, _, err := resolveContext(k.config, context); err == nil {
		connection.Members = readServers(cluster)
	}
	return connection, connection.enableFailover(config, k.CacheDir)
}

// enableFailover has no effect until several servers are known, so none on Kubernetes.
// It needs the cluster's CA, which alone certifies the members' addresses.
func (c *Connection) enableFailover(config *rest.Config, cacheDir string) error {
	if len(config.CAData) == 0 || c.Client.base.Scheme != "https" {
		return nil
	}
	tlsConfig, err := rest.TLSConfigFor(config)
	if err != nil {
		return err
	}
	base := newFailoverTransport(tlsConfig)
	if config.Proxy != nil {
		base.Proxy = config.Proxy
	}
	transport, err := rest.HTTPWrappersForConfig(config, base)
	if err != nil {
		return err
	}
	known, save := openServerCache(cacheDir, c.Server, config.CAData)
	for _, member := range c.Members {
		if !slices.Contains(known, member) {
			known = append(known, member)
		}
	}
	c.Client.servers.enableFailover(transport, known, save)
	return nil
}
