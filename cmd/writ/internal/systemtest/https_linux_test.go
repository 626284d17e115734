package systemtest

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestAutomaticHTTPS follows one certificate through the failures of its authority. The
// Ingress has no pods, so a request that passes its protections gets "no ready endpoint".
func TestAutomaticHTTPS(t *testing.T) {
	testenv.RequireSuite(t, "system")
	testenv.RequireKubectl(t)
	if !harness.EnterIsolatedNetwork(t) {
		return
	}

	l := newLab(t, t.TempDir())
	authority := startPebble(t, l)
	server := l.startServer("127.0.0.1")
	l.start("n1", machine{}, "writ", "agent", "--kubeconfig=data/node.kubeconfig", "--name=n1", "--trusted-proxies=127.0.0.1")
	project, err := os.ReadFile("testdata/nodes/https.yaml")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(l.dir, "site.yaml"), project, 0o644))
	if out := l.run("writ apply site.yaml --yes"); !strings.Contains(out, "1 not verified") || strings.Contains(out, "auth-secret") {
		t.Errorf("the apply must miss the certificate, and nothing else:\n%s", out)
	}

	const (
		curl  = "curl -sSki --resolve site.example:80:127.0.0.1 --resolve site.example:443:127.0.0.1 -H X-Forwarded-For:192.0.2.7 "
		retry = "kubectl annotate ingress site --overwrite writ.dev/retry-certificate=now"
	)
	nodes := []string{"127.0.0.1"}

	// Without an authority, HTTP keeps working.
	l.await("no ACME authority(?s:.*)--acme-directory", "writ status")
	l.await("HTTP/1.1 401", curl+"http://site.example/")

	// The host points elsewhere, and then here.
	authority.zone.Store("site.example", labAddress)
	stopProcess(server, syscall.SIGTERM)
	l.startServer("127.0.0.1", authority.flags...)
	l.await("could not confirm site.example(?s:.*)DNS records", "writ status")

	authority.dueIn.Store(int64(15 * time.Second))
	authority.zone.Store("site.example", nodes[0])
	l.run(retry)
	l.await("CertificateIssued", "kubectl get events")
	authority.failure.Store(http.StatusServiceUnavailable)
	first := authority.awaitSerial(nodes, "site.example", "")

	l.await("(?s)HTTP/1.1 308.*Location: https://site.example/a\\?b", curl+"http://site.example/a?b")
	l.await("HTTP/2 401", curl+"-u admin:wrong https://site.example/")
	l.await("HTTP/2 403", curl+"-u admin:sesame -H X-Forwarded-For:192.0.2.8 https://site.example/")
	l.await("no ready endpoint", curl+"-u admin:sesame https://site.example/")
	l.await("nothing to do", "writ plan site.yaml")

	// The renewal fails, and the old certificate keeps serving.
	l.await("is down: closed for maintenance", "writ status")
	authority.failure.Store(http.StatusTooManyRequests)
	l.run(retry)
	retryAt, err := time.Parse(time.RFC3339, l.await(`too many orders; the next attempt is at (\S+Z)`, "writ status"))
	must(t, err)
	if time.Until(retryAt) < time.Hour {
		t.Errorf("the next attempt, at %s, ignores Retry-After", retryAt)
	}
	if serial, err := authority.readSerial(nodes[0], "site.example"); serial != first {
		t.Errorf("the certificate is %s, want %s: %v", serial, first, err)
	}

	authority.dueIn.Store(int64(time.Hour))
	authority.failure.Store(0)
	l.run(retry)
	second := authority.awaitSerial(nodes, "site.example", first)
	if out, _ := l.try(machine{}, "writ", "status"); strings.Contains(out, "Secret site-tls") {
		t.Errorf("a problem remains:\n%s", out)
	}
	l.run("sed -i s/192.0.2.7/192.0.2.6,192.0.2.7/ site.yaml")
	if out := l.run("writ apply site.yaml --yes"); !strings.Contains(out, "all ready") {
		t.Errorf("the apply does not see the certificate:\n%s", out)
	}

	// A new name for the Secret needs no order, and interrupts nothing.
	before := authority.requests.Load()
	l.run("sed -i s/site-tls/renamed/ site.yaml")
	l.run("writ apply site.yaml --yes")
	l.await("kubernetes.io/tls", "kubectl get secret renamed")
	if serial, err := authority.readSerial(nodes[0], "site.example"); serial != second {
		t.Errorf("after the rename, the certificate is %s, want %s: %v", serial, second, err)
	}

	l.run("sed -i s/auth-secret:.admins/&2/ site.yaml")
	l.await("warning: .*auth-secret admins2 does not exist", "writ plan site.yaml")
	if out := l.run("writ apply site.yaml --yes"); !strings.Contains(out, "Secret admins2 does not exist") {
		t.Errorf("the apply does not say that the passwords are missing:\n%s", out)
	}
	l.run("sed -i s/admins2/admins/ site.yaml")
	l.run("writ apply site.yaml --yes")

	// Nothing is ordered for another's host, over a Secret of the user's, or past a quota.
	const create = "kubectl -n guest create ingress --annotation cert-manager.io/cluster-issuer=public "
	l.run("kubectl create namespace guest")
	l.run("kubectl -n guest create secret generic own --from-literal=a=b")
	l.run("kubectl -n guest create quota few --hard secrets=1")
	l.run(create + "shared --rule site.example/guest=a:80,tls=shared")
	l.run(create + "wild --rule *.wild.example/=a:80,tls=wild")
	l.run(create + "own --rule own.example/=a:80,tls=own")
	l.run(create + "full --rule full.example/=a:80,tls=full")
	for _, cause := range []string{"site.example belongs to another namespace", "wildcard", "Writ did not issue it", "cannot be written.*quota"} {
		l.await(cause, "writ status")
	}
	if after := authority.requests.Load(); after != before {
		t.Errorf("the authority got %d requests", after-before)
	}

	// A tenant cannot have the nodes answer for another account.
	l.await("reserved for the cluster", `kubectl -n guest annotate ingress shared --overwrite writ.dev/certificates={"thumbprint":"forged"}`)

	// Without its issuer, the host still has a certificate.
	l.run("kubectl annotate ingress site cert-manager.io/cluster-issuer-")
	l.await("HTTP/1.1 308", curl+"http://site.example/")
	l.run("kubectl annotate ingress site nginx.ingress.kubernetes.io/ssl-redirect=false")
	l.await("HTTP/1.1 401", curl+"http://site.example/")
}
