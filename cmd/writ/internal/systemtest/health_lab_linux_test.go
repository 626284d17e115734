package systemtest

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/consensus"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/seal"
	"github.com/writ-dev/writ/internal/testenv"
)

var healthFlags = []string{"--alertmanager=http://" + alertmanagerAddress, "--metrics-interval=1s", "--election-timeout=2s"}

// healthLab is a healthy cluster of a server and the nodes n1 and n2, with an
// Alertmanager and the web page. The server and n2 have file systems of their own.
type healthLab struct {
	*labCluster
	t *testing.T
	// page is the URL of the section with the verdict.
	page string
	// stops end what the steps have started, by name.
	stops map[string]func()
}

func startHealthLab(t *testing.T) *healthLab {
	testenv.RequireProgram(t, "prometheus-alertmanager")

	l := &healthLab{labCluster: newLabCluster(t), t: t, stops: map[string]func(){}}
	files, err := filepath.Abs("testdata/health")
	must(t, err)
	l.env = append(l.env, "FILES="+files)

	l.runOnPath(harness.FindSource("nodeagent/testdata/app"), "writ", "image", "build", "-t=app:1")
	l.runSteps([]string{"for d in data n2; do mkdir $d; mount -t tmpfs -o size=8g,mode=700 tmpfs $d; done"})
	l.startAlertmanager("")
	l.runFirstServer()
	l.runSteps([]string{"writ key new key", "writ backup backups/", "@agent n1", "@agent n2"})

	l.start("ui", machine{}, "writ", "ui")
	l.page = l.await(`http://\S+`, "cat ui.log") + "cluster?section=health"
	l.awaitHealthy()
	return l
}

// runSteps runs shell commands, in which $FILES is testdata/health and a variable with a
// machine's name is a prefix for a command there. "@ACTION NAME" is one of the actions.
func (l *healthLab) runSteps(steps []string) {
	l.t.Helper()
	actions := map[string]func(name string){
		"@agent":        l.runAgent,
		"@server":       l.runServer,
		"@newer-server": l.runNewerServer,
		"@skewed-agent": l.runSkewedAgent,
		"@request":      l.requestIngress,
		"@certificate":  l.storeCertificate,
		"@unvalidated":  l.storeUnvalidated,
		"@stop":         func(name string) { l.stops[name]() },
		"@kill-runtime": func(string) { l.daemon.Kill() },
		"@runtime":      func(string) { l.daemon.Restart() },
	}

	for _, step := range steps {
		action, name, _ := strings.Cut(step, " ")
		if run := actions[action]; run != nil {
			run(name)
		} else if out, err := l.try(machine{}, "sh", "-ec", step); err != nil {
			l.t.Fatalf("%s: %v\n%s", step, err, out)
		}
	}
}

func (l *healthLab) runFirstServer() {
	process := l.startServer(labAddress, healthFlags...)
	l.stops["server"] = func() { stopProcess(process, syscall.SIGTERM) }
}

// storeUnvalidated writes a file of testdata/health past admission, as an earlier release
// with fewer rules did. It restarts the server, which must be the only one.
func (l *healthLab) storeUnvalidated(name string) {
	text, err := os.ReadFile(filepath.Join("testdata/health", name))
	must(l.t, err)
	o, err := object.Parse(text)
	must(l.t, err)

	l.stops["server"]()
	keys, err := seal.OpenFile(filepath.Join(l.dir, "data/encryption.key"))
	must(l.t, err)
	node, err := consensus.Open(l.t.Context(), consensus.Options{Dir: filepath.Join(l.dir, "data/raft"), Store: store.New(store.Options{}), Keys: keys})
	must(l.t, err)

	_, err = node.Propose(l.t.Context(), store.Command{Mutations: []store.Mutation{{Key: o.Key(), Object: o.JSON(), ExpectAbsent: true}}})
	must(l.t, errors.Join(err, node.Close()))
	l.runFirstServer()
}

// ensureMachine reports whether the machine is new.
func (l *healthLab) ensureMachine(name string) bool {
	if _, exists := l.nodes[name]; exists {
		return false
	}

	l.nodes[name] = l.addMachine(name)
	l.env = append(l.env, name+"=nsenter --net="+l.nodes[name].namespace)
	return true
}

func (l *healthLab) createJoinFlags(kind string) []string {
	return strings.Fields(l.await(`--join \S+ --token \S+`, "writ token create "+kind))
}

func (l *healthLab) runAgent(name string) {
	l.ensureMachine(name)
	l.startAgent(name, append(l.createJoinFlags(""), "--port=10250")...)
	l.stops[name] = func() { stopProcess(l.agents[name], syscall.SIGKILL) }
	l.await(name+` +Ready`, "writ get nodes")
}

func (l *healthLab) runServer(name string) {
	args := append([]string{"writ", "server", "--data=" + name}, healthFlags...)
	if l.ensureMachine(name) {
		args = append(args, l.createJoinFlags("--server")...)
	}

	address := l.nodes[name].address + ":6443"
	process := l.start(name, l.nodes[name], append(args, "--listen="+address)...)
	l.stops[name] = func() { stopProcess(process, syscall.SIGKILL) }
	l.await(address+` +(voter|leader) .* ok`, "writ status")
}

// runNewerServer joins a server of another version, on port 7443 in this process.
func (l *healthLab) runNewerServer(name string) {
	join := l.createJoinFlags("--server")
	s, err := server.New(server.Options{
		Data: filepath.Join(l.dir, name), Listen: labAddress + ":7443", Join: join[1], JoinToken: join[3],
		Version: "v99.0.0", ElectionTimeout: 5 * time.Second,
	})
	must(l.t, err)

	ctx, cancel := context.WithCancel(l.t.Context())
	done := make(chan error)
	go func() { done <- s.Run(ctx) }()
	l.t.Cleanup(func() {
		cancel()
		l.t.Logf("server %s: %v", name, <-done)
	})
}

// runSkewedAgent answers in place of a stopped agent, with a clock that is an hour ahead.
// Linux has no namespace for the wall clock.
func (l *healthLab) runSkewedAgent(name string) {
	var identity struct{ Key, Certificate string }
	must(l.t, json.Unmarshal([]byte(l.run("cat "+name+"/identity.json")), &identity))
	pair, err := tls.X509KeyPair([]byte(identity.Certificate), []byte(identity.Key))
	must(l.t, err)

	listener, err := net.Listen("tcp", labAddress+":10250")
	must(l.t, err)
	answer := func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(api.NodeHealth{Time: time.Now().Add(time.Hour)})
	}
	agent := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(answer)}, TLS: &tls.Config{Certificates: []tls.Certificate{pair}}}
	agent.StartTLS()
	l.stops[name] = agent.Close

	l.run(fmt.Sprintf(`kubectl patch node %s --subresource=status --type=merge -p {"status":{"addresses":[{"type":"InternalIP","address":%q}]}}`, name, labAddress))
}

// requestIngress sends requests to a node's port 80 until the test ends.
func (l *healthLab) requestIngress(node string) {
	address := "http://" + l.nodes[node].address + "/name"
	go func() {
		for l.t.Context().Err() == nil {
			readURL(address)
			time.Sleep(100 * time.Millisecond)
		}
	}()
}

// storeCertificate creates the Secret broken/expired or broken/expiring.
func (l *healthLab) storeCertificate(name string) {
	left := map[string]time.Duration{"expired": -time.Hour, "expiring": time.Hour}[name]
	template := &x509.Certificate{DNSNames: []string{name + ".example"}, NotBefore: time.Now().AddDate(-1, 0, 0), NotAfter: time.Now().Add(left)}

	public, private, err := ed25519.GenerateKey(nil)
	must(l.t, err)
	signed, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	must(l.t, err)

	must(l.t, os.WriteFile(filepath.Join(l.dir, "tls.crt"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}), 0o600))
	l.run("kubectl -n broken create secret generic " + name + " --from-file tls.crt")
}
