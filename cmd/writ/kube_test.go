package main

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
)

// TestApply runs the scripts of testdata/apply, which work on either target, and
// those of testdata/kube, which use --target kube, against Writ's own server. The
// scripts share the server, so each uses namespaces of its own. No sync controller runs:
// scripts use 'writ sync run'.
func TestApply(t *testing.T) {
	t.Parallel()
	runApplyScripts(t, "writ", startWritServer(t, "--sync=false"))
}

// TestKube runs the same scripts against Kubernetes. WRIT_KUBE names a directory
// with etcd, kube-apiserver and kube-controller-manager: see 'make kube'.
func TestKube(t *testing.T) {
	kubeconfig := startKubernetes(t)
	mustRunWrit(t, kubeconfig, "sync", "install", "--no-controller", "--yes")

	// The controller of such a script would also sync the Sources of the others.
	t.Run("alone", func(t *testing.T) {
		testscript.Run(t, scripts(t, "testdata/kubealone", map[string]string{"KUBECONFIG": kubeconfig, "TARGET": "kube"}))
	})
	runApplyScripts(t, "kube", kubeconfig)
}

// TestKubePluginPolicies has its own cluster, because its CRDs change the warnings of every plan.
func TestKubePluginPolicies(t *testing.T) {
	testscript.Run(t, scripts(t, "testdata/kubeplugin", map[string]string{"KUBECONFIG": startKubernetes(t), "TARGET": "kube"}))
}

// TestKubeScheduler runs kube-scheduler as a second scheduler of Writ's cluster.
func TestKubeScheduler(t *testing.T) {
	scheduler := filepath.Join(os.Getenv("WRIT_KUBE"), "kube-scheduler")
	if _, err := os.Stat(scheduler); err != nil {
		t.Skip("WRIT_KUBE has no kube-scheduler: run 'make kube-prebuilt'")
	}
	testscript.Run(t, scripts(t, "testdata/kubescheduler", map[string]string{"SCHEDULER": scheduler}))
}

func mustRunWrit(t testing.TB, kubeconfig string, args ...string) string {
	t.Helper()
	out, err := tryWrit(kubeconfig, args...)
	if err != nil {
		t.Fatalf("writ %v: %v\n%s", args, err, out)
	}
	return out
}

// tryWrit runs writ with a cache beside the kubeconfig, and returns all its output.
func tryWrit(kubeconfig string, args ...string) (string, error) {
	cmd := exec.Command(filepath.Join(binDir, "writ"), append(args, "--kubeconfig", kubeconfig)...)
	cmd.Env = append(os.Environ(), "WRIT_CACHE="+kubeconfig+".cache")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func runApplyScripts(t *testing.T, target, kubeconfig string) {
	testServerBehaviours(t, kubeconfig)
	for _, dir := range []string{"testdata/apply", "testdata/kube"} {
		testscript.Run(t, scripts(t, dir, map[string]string{"KUBECONFIG": kubeconfig, "TARGET": target, "CNPG": os.Getenv("WRIT_CNPG")}))
	}
}

// startKubernetes starts a control plane with controllers and without nodes, and
// returns a kubeconfig for it.
func startKubernetes(t testing.TB) string {
	bin := os.Getenv("WRIT_KUBE")
	if bin == "" {
		t.Skip("WRIT_KUBE is not set: run 'make kube-prebuilt'")
	}
	kubeconfig := kubernetes(t, bin)
	startControllerManager(t, bin, kubeconfig)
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

// startControllerManager starts the controllers of a control plane from startAPIServer.
func startControllerManager(t testing.TB, bin, kubeconfig string, flags ...string) {
	serve(t, filepath.Dir(kubeconfig), filepath.Join(bin, "kube-controller-manager"), append([]string{"--kubeconfig", kubeconfig,
		"--secure-port", "0", "--leader-elect=false", "--kube-api-qps", "500", "--kube-api-burst", "500",
		"--service-account-private-key-file", "accounts.pem", "--flex-volume-plugin-dir", "plugins"}, flags...)...)
}

// startWritServer starts Writ's server and returns a kubeconfig for it.
func startWritServer(t testing.TB, flags ...string) string {
	dir := t.TempDir()
	kubeconfig := filepath.Join(dir, "data", "admin.kubeconfig")
	ended := serve(t, dir, filepath.Join(binDir, "writ"), append([]string{"server", "--data", filepath.Join(dir, "data"), "--listen", "127.0.0.1:0"}, flags...)...)
	ready(t, kubeconfig, ended)
	return kubeconfig
}

// serve runs a program until the test ends, and returns a channel that is closed
// when it does before. What it says is shown when the test fails.
func serve(t testing.TB, dir, program string, args ...string) (ended <-chan struct{}) {
	t.Helper()
	_, ended = startProgram(t, dir, program, args...)
	return ended
}

// startProgram is serve that also returns the process ID.
func startProgram(t testing.TB, dir, program string, args ...string) (pid int, ended <-chan struct{}) {
	t.Helper()
	name := filepath.Join(dir, filepath.Base(program)+".log")
	log, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		_ = cmd.Wait()
		close(done)
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		timer := time.AfterFunc(20*time.Second, func() { _ = cmd.Process.Kill() })
		defer timer.Stop()
		<-done
		log.Close()
		if text, err := os.ReadFile(name); err == nil && t.Failed() && len(text) > 0 {
			t.Logf("%s:\n%s", program, text[max(0, len(text)-4000):])
		}
	})
	return cmd.Process.Pid, done
}

// ready waits until a server answers, or has ended.
func ready(t testing.TB, kubeconfig string, ended <-chan struct{}) {
	t.Helper()
	var err error
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		select {
		case <-ended:
			t.Fatal("the server has ended")
		default:
		}
		var c *client.Client
		if c, err = client.FromKubeconfig(kubeconfig); err != nil {
			continue
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		err = c.Ready(ctx)
		cancel()
		c.Close()
		if err == nil {
			return
		}
	}
	t.Fatalf("the server does not get ready: %v", err)
}

// etcdURLFile, beside the kubeconfig of a Kubernetes control plane, holds the URL of its etcd.
const etcdURLFile = "etcd.url"

// kubernetes starts a real control plane, without controllers and nodes, and
// returns a kubeconfig for it.
func kubernetes(t testing.TB, bin string, flags ...string) string {
	return startAPIServer(t, bin, "127.0.0.1", append([]string{"--service-cluster-ip-range", "10.0.0.0/24", "--endpoint-reconciler-type", "none",
		// An APIService then has no address to dial, as there are no pods.
		"--enable-aggregator-routing",
		// No controller gives accounts to namespaces.
		"--disable-admission-plugins", "ServiceAccount"}, flags...)...)
}

// startAPIServer starts etcd, and kube-apiserver on the address host. It returns an
// administrator's kubeconfig.
func startAPIServer(t testing.TB, bin, host string, flags ...string) string {
	dir := t.TempDir()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	store, peer, port := address(t), address(t), address(t)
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
	serve(t, dir, filepath.Join(bin, "etcd"), "--data-dir", "etcd", "--logger", "zap", "--log-level", "error",
		"--listen-client-urls", "http://"+store, "--advertise-client-urls", "http://"+store,
		"--listen-peer-urls", "http://"+peer, "--initial-advertise-peer-urls", "http://"+peer, "--initial-cluster", "default=http://"+peer)
	ended := serve(t, dir, filepath.Join(bin, "kube-apiserver"), append([]string{"--etcd-servers", "http://" + store,
		"--bind-address", host, "--advertise-address", host, "--secure-port", secure, "--cert-dir", "certificates",
		"--token-auth-file", "tokens.csv", "--authorization-mode", "RBAC",
		"--service-account-issuer", "https://test", "--service-account-key-file", "accounts.pem", "--service-account-signing-key-file", "accounts.pem",
		// The watch cache needs progress notifications, which etcd 3.4 lacks.
		"--watch-cache=false", "--allow-privileged"}, flags...)...)
	ready(t, kubeconfig, ended)
	return kubeconfig
}

// address is a free one on this machine.
func address(t testing.TB) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}
