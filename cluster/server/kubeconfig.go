package server

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/cluster/auth"
)

// RemoteKubeconfig returns the path of the administrator's kubeconfig for other
// machines. It is valid once [Server.Ready] is closed.
func (s *Server) RemoteKubeconfig() string {
	if s.advertised == s.url {
		return s.AdminKubeconfig()
	}
	return filepath.Join(s.o.Data, remoteKubeconfig)
}

const remoteKubeconfig = "remote.kubeconfig"

// updateKubeconfigs writes the kubeconfigs at start and when the members have changed.
func (s *Server) updateKubeconfigs(p *parts) error {
	p.kubeconfigMu.Lock()
	defer p.kubeconfigMu.Unlock()

	urls := []string{}
	for _, member := range p.node.Members() {
		urls = append(urls, "https://"+member.Address)
	}
	if p.listed != nil && slices.Equal(urls, p.listed) {
		return nil
	}
	p.creds.SetServers(urls)
	p.creds.SetNamespace(s.o.Namespace)
	err := errors.Join(p.creds.WriteNodeKubeconfig(s.NodeKubeconfig(), p.reach.nodes), p.creds.WriteAdminKubeconfig(s.AdminKubeconfig(), p.reach.local))
	if err == nil {
		err = s.writeRemoteKubeconfig(p.reach)
	}
	if err == nil {
		p.listed = urls
	}
	return err
}

// writeRemoteKubeconfig copies admin.kubeconfig with the advertised address.
func (s *Server) writeRemoteKubeconfig(r reach) error {
	path := filepath.Join(s.o.Data, remoteKubeconfig)
	if r.local == r.nodes {
		return os.RemoveAll(path)
	}
	admin, err := os.ReadFile(s.AdminKubeconfig())
	if err != nil {
		return err
	}
	return auth.WriteFile(path, bytes.Replace(admin, []byte("server: "+r.local), []byte("server: "+r.nodes), 1))
}
