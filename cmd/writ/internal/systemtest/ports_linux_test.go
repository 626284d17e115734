package systemtest

import (
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestPublishedPorts starts an agent while other programs hold its ports, and later blocks one.
func TestPublishedPorts(t *testing.T) {
	testenv.RequireSuite(t, "system")
	testenv.RequireKubectl(t)
	if !harness.EnterIsolatedNetwork(t) {
		return
	}

	l := newLab(t, t.TempDir())
	var others []net.Listener
	for _, address := range []string{"127.0.0.1:80", "0.0.0.0:5432"} {
		other, err := net.Listen("tcp4", address)
		must(t, err)
		others = append(others, other)
	}

	l.startServer("127.0.0.1")
	l.start("n1", machine{}, "writ", "agent", "--kubeconfig=data/node.kubeconfig", "--name=n1")
	l.await(" Ready", "kubectl get nodes")
	harness.WriteFile(t, filepath.Join(l.dir, "site.yaml"), `{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: site},
  spec: {tls: [{hosts: [site.example]}], defaultBackend: {service: {name: db, port: {number: 5432}}}}}`)
	if out := l.run("writ apply site.yaml --yes"); !strings.Contains(out, "no node has published it") {
		t.Errorf("the apply must say that nothing serves the Ingress:\n%s", out)
	}
	l.run("kubectl create service loadbalancer db --tcp 5432:5432")

	// The agent waits for its ports, and says so.
	l.await(`node n1.*cannot open 127.0.0.1:80 for HTTP(?s:.*)--http-port`, "writ status")
	l.await("HTTP/1.1 503", "curl -si http://127.0.0.1:10256/healthz")
	l.await("LoadBalancerUnavailable", "kubectl get events")
	if out := l.run("kubectl get ingress/site service/db -o jsonpath={..status.loadBalancer}"); strings.Contains(out, "port") {
		t.Errorf("a port has moved: %s", out)
	}

	for _, other := range others {
		must(t, other.Close())
	}
	l.await("HTTP/1.1 200", "curl -si http://127.0.0.1:10256/healthz")
	l.await("^80 443$", "kubectl get ingress site -o jsonpath={.status..ports[*].port}")
	l.await("^5432$", "kubectl get service db -o jsonpath={.status..ports[*].port}")
	l.await(`(?s)"scheme": "https",\s+"address": "127.0.0.1:443",\s+"requested": true\s+}`, "writ status -o json")
	expectNoPortProblem(l)

	// Only a request shows that a firewall drops the packets.
	l.run("nft add table ip fault")
	l.run("nft add chain ip fault in { type filter hook input priority 0 ; }")
	l.run("nft add rule ip fault in tcp dport 443 drop")
	l.await(`request to https://127.0.0.1:443 failed: no answer`, "writ status")

	l.run("kubectl annotate node n1 writ.dev/skip-port-requests=true")
	expectNoPortProblem(l)
}

func expectNoPortProblem(l *lab) {
	l.t.Helper()
	if out, _ := l.try(machine{}, "writ", "status", "-o", "json"); strings.Contains(out, "does not serve Ingresses") || !strings.Contains(out, `"n1"`) {
		l.t.Errorf("the status must name the node, and no problem of its ports:\n%s", out)
	}
}
