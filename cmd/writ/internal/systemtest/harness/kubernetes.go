package harness

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/testenv"
)

// StartKubernetes starts a control plane with controllers and without nodes, and
// returns a kubeconfig for it.
func StartKubernetes(t testing.TB) string {
	bin := testenv.RequireInstalled(t, "control-plane")
	kubeconfig := StartBareKubernetes(t, bin)
	StartControllerManager(t, bin, kubeconfig)
	createDNSService(t, kubeconfig)
	return kubeconfig
}

// createDNSService creates the Service that plans look up, as a cluster with nodes has it.
func createDNSService(t testing.TB, kubeconfig string) {
	c, err := client.FromKubeconfig(kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	service, err := object.Parse([]byte(`{"apiVersion": "v1", "kind": "Service", "metadata": {"namespace": "kube-system", "name": "kube-dns"},
		"spec": {"selector": {"k8s-app": "kube-dns"}, "ports": [{"name": "udp", "port": 53, "protocol": "UDP"}, {"name": "tcp", "port": 53}]}}`))
	if err != nil {
		t.Fatal(err)
	}

	// The API server creates kube-system shortly after it is ready.
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		_, err := c.Create(t.Context(), service)
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

// StartControllerManager starts the controllers of a control plane from StartAPIServer.
func StartControllerManager(t testing.TB, bin, kubeconfig string, flags ...string) {
	Serve(t, filepath.Dir(kubeconfig), filepath.Join(bin, "kube-controller-manager"), append([]string{"--kubeconfig", kubeconfig,
		"--secure-port", "0", "--leader-elect=false", "--kube-api-qps", "500", "--kube-api-burst", "500",
		"--service-account-private-key-file", "accounts.pem", "--flex-volume-plugin-dir", "plugins"}, flags...)...)
}

// etcdURLFile, beside the kubeconfig of a Kubernetes control plane, holds the URL of its etcd.
const etcdURLFile = "etcd.url"

// StartBareKubernetes starts a real control plane, without controllers and nodes, and
// returns a kubeconfig for it.
func StartBareKubernetes(t testing.TB, bin string, flags ...string) string {
	return StartAPIServer(t, bin, "127.0.0.1", append([]string{"--service-cluster-ip-range", "10.0.0.0/16", "--endpoint-reconciler-type", "none",
		// An APIService then has no address to dial, as there are no pods.
		"--enable-aggregator-routing",
		// No controller gives accounts to namespaces.
		"--disable-admission-plugins", "ServiceAccount"}, flags...)...)
}

// StartAPIServer starts etcd, and kube-apiserver on the address host. It returns an
// administrator's kubeconfig.
func StartAPIServer(t testing.TB, bin, host string, flags ...string) string {
	dir := t.TempDir()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	store, peer, port := FindFreeAddress(t), FindFreeAddress(t), FindFreeAddress(t)
	_, secure, _ := net.SplitHostPort(port)
	kubeconfig := filepath.Join(dir, "kubeconfig")
	for name, text := range map[string][]byte{
		"accounts.pem": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}),
		etcdURLFile:    []byte("http://" + store),
		"tokens.csv":   []byte("test,admin,admin,system:masters\n"),
		"kubeconfig": fmt.Appendf(nil, `{"current-context": "test",
"clusters": [{"name": "test", "cluster": {"server": "https://%s", "certificate-authority": "certificates/apiserver.crt"}}],
"users": [{"name": "admin", "user": {"token": "test"}}],
"contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}]}`, net.JoinHostPort(host, secure)),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	Serve(t, dir, filepath.Join(bin, "etcd"), "--data-dir", "etcd", "--logger", "zap", "--log-level", "error",
		"--listen-client-urls", "http://"+store, "--advertise-client-urls", "http://"+store,
		"--listen-peer-urls", "http://"+peer, "--initial-advertise-peer-urls", "http://"+peer, "--initial-cluster", "default=http://"+peer)
	ended := Serve(t, dir, filepath.Join(bin, "kube-apiserver"), append([]string{"--etcd-servers", "http://" + store,
		"--bind-address", host, "--advertise-address", host, "--secure-port", secure, "--cert-dir", "certificates",
		"--token-auth-file", "tokens.csv", "--authorization-mode", "RBAC",
		"--service-account-issuer", "https://test", "--service-account-key-file", "accounts.pem", "--service-account-signing-key-file", "accounts.pem",
		// The watch cache needs progress notifications, which etcd 3.4 lacks.
		"--watch-cache=false", "--allow-privileged"}, flags...)...)
	AwaitReady(t, kubeconfig, ended)
	return kubeconfig
}

// GenerateCRDs returns n CRDs with the given number of property groups, followed by
// four custom resources of each.
func GenerateCRDs(group, namespace string, n, size int) []string {
	var properties strings.Builder
	for i := range size {
		fmt.Fprintf(&properties, "p%d: {type: object, description: %s, properties: {name: {type: string}, values: {type: array, items: {type: string}}}},\n", i, strings.Repeat("text ", 80))
	}
	var crds, resources []string
	for i := range n {
		crds = append(crds, fmt.Sprintf(`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: kind%[1]ds.%[2]s},
spec: {group: %[2]s, scope: Namespaced, names: {kind: Kind%[1]d, plural: kind%[1]ds}, versions: [{name: v1, served: true, storage: true,
schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {%[3]s}}}}}}]}}`, i, group, &properties))
		for j := range 4 {
			resources = append(resources, fmt.Sprintf(`{apiVersion: %s/v1, kind: Kind%d, metadata: {name: r%d, namespace: %s}, spec: {p0: {name: a}}}`, group, i, j, namespace))
		}
	}
	return append(crds, resources...)
}
