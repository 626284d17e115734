package client

import (
	"encoding/json"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/writ-dev/writ/cluster/api"
)

// TokenKubeconfig describes a kubeconfig with one context, whose user has a bearer token.
type TokenKubeconfig struct {
	// Server, Servers, CA and Token are as in [Config].
	Server  string
	Servers []string
	CA      []byte
	Token   string
	// User names the user's entry in the file.
	User string
	// Namespace is the context's default namespace. It may be empty.
	Namespace string
}

// Encode returns the file's content. Its context is named writ, like that of a
// server's own kubeconfigs, so an environment that names its context works with either.
func (k TokenKubeconfig) Encode() ([]byte, error) {
	const name = "writ"

	cluster := &clientcmdapi.Cluster{Server: k.Server, CertificateAuthorityData: k.CA}
	if len(k.Servers) > 1 {
		urls, err := json.Marshal(map[string][]string{"urls": k.Servers})
		if err != nil {
			return nil, err
		}
		cluster.Extensions = map[string]runtime.Object{api.ExtensionServers: &runtime.Unknown{Raw: urls}}
	}

	return clientcmd.Write(clientcmdapi.Config{
		CurrentContext: name,
		Clusters:       map[string]*clientcmdapi.Cluster{name: cluster},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{k.User: {Token: k.Token}},
		Contexts:       map[string]*clientcmdapi.Context{name: {Cluster: name, AuthInfo: k.User, Namespace: k.Namespace}},
	})
}
