package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/writ-dev/writ/cluster/api"
)

// LoadKubeconfig reads a kubeconfig file and returns the [Config] of its current
// context. See [ParseKubeconfig] for its limitations.
func LoadKubeconfig(path string) (Config, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return Config{}, fmt.Errorf("read kubeconfig: %w", err)
	}
	c, err := ParseKubeconfig(b, filepath.Dir(path))
	if err != nil {
		return Config{}, fmt.Errorf("kubeconfig %s: %w", path, err)
	}
	return c, nil
}

// ParseKubeconfig returns the [Config] of a kubeconfig's current context. Relative
// file paths are resolved against dir. It returns an error for exec plugins, auth
// providers, impersonation and insecure-skip-tls-verify, which a Config cannot
// express; use [Connect] for those.
func ParseKubeconfig(b []byte, dir string) (Config, error) {
	config, err := clientcmd.Load(b)
	if err != nil {
		return Config{}, err
	}
	cluster, user, err := resolveContext(config, currentContext(config))
	switch {
	case err != nil:
		return Config{}, err
	case cluster.InsecureSkipTLSVerify:
		return Config{}, errors.New("insecure-skip-tls-verify is not supported")
	case user.Exec != nil || user.AuthProvider != nil:
		return Config{}, errors.New("exec plugins and auth providers are not supported")
	case user.Impersonate != "" || len(user.ImpersonateGroups) > 0:
		return Config{}, errors.New("impersonation (as, as-groups) is not supported: use that user's own credentials")
	}
	inline := func(field string, data []byte, file string) []byte {
		if len(data) == 0 && err == nil {
			if err = clientcmdapi.FlattenContent(&file, &data, dir); err != nil {
				err = fmt.Errorf("%s: %w", field, err)
			}
		}
		return data
	}
	out := Config{
		Server: cluster.Server, ServerName: cluster.TLSServerName, Servers: readServers(cluster),
		CA:    inline("certificate-authority", cluster.CertificateAuthorityData, cluster.CertificateAuthority),
		Cert:  inline("client-certificate", user.ClientCertificateData, user.ClientCertificate),
		Key:   inline("client-key", user.ClientKeyData, user.ClientKey),
		Token: string(bytes.TrimSpace(inline("tokenFile", []byte(user.Token), user.TokenFile))),
	}
	if err != nil {
		return Config{}, err
	}
	return out, nil
}

// readServers returns the URLs in api.ExtensionServers.
func readServers(cluster *clientcmdapi.Cluster) []string {
	var extension struct {
		URLs []string `json:"urls"`
	}
	if raw, ok := cluster.Extensions[api.ExtensionServers].(*runtime.Unknown); ok {
		_ = json.Unmarshal(raw.Raw, &extension) // only a hint: responses list the servers too
	}
	return extension.URLs
}

// currentContext returns current-context, or else the only context.
func currentContext(config *clientcmdapi.Config) string {
	if config.CurrentContext == "" && len(config.Contexts) == 1 {
		for name := range config.Contexts {
			return name
		}
	}
	return config.CurrentContext
}

// resolveContext reports dangling references, for which clientcmd would
// substitute an anonymous user or an empty cluster.
func resolveContext(config *clientcmdapi.Config, name string) (*clientcmdapi.Cluster, *clientcmdapi.AuthInfo, error) {
	context := config.Contexts[name]
	if context == nil && name == "" {
		return nil, nil, errors.New("current-context is not set")
	} else if context == nil {
		return nil, nil, fmt.Errorf("context %q is not defined", name)
	}
	cluster, user := config.Clusters[context.Cluster], config.AuthInfos[context.AuthInfo]
	switch {
	case cluster == nil:
		return nil, nil, fmt.Errorf("cluster %q is not defined", context.Cluster)
	case context.AuthInfo == "":
		user = clientcmdapi.NewAuthInfo()
	case user == nil && !strings.HasPrefix(cluster.Server, "https://"): // as for kubectl proxy, which needs no user
		user = clientcmdapi.NewAuthInfo()
	case user == nil:
		return nil, nil, fmt.Errorf("user %q is not defined", context.AuthInfo)
	}
	return cluster, user, nil
}
