package systemtest

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// deployPublished puts the client and the server behind one Ingress and LoadBalancer.
func (c *labCluster) deployPublished() {
	c.deployStream()
	c.run("kubectl label pods --all both=yes")
	c.runOnPath("testdata/nodes/published.yaml", "kubectl", "create", "--validate=false", "-f")
	c.await(`^Ready Ready Ready$`, "kubectl get dependencies echo echoes outside -o jsonpath={..status.phase}")
}

// awaitPublished waits until the Ingress and the LoadBalancer list exactly some nodes.
func (c *labCluster) awaitPublished(nodes ...string) {
	c.t.Helper()
	for object, port := range map[string]string{"ingress": "80", "service": "9000"} {
		want := ""
		for _, name := range nodes {
			want += c.nodes[name].address + ":" + port + ","
		}
		c.await("^"+want+"$", "kubectl get "+object+` both -o go-template={{range.status.loadBalancer.ingress}}{{.ip}}:{{range.ports}}{{.port}}{{end}},{{end}}`)
	}
}

// post sends a request that neither the client nor the Ingress may repeat.
func post(client *http.Client, address string) error {
	response, err := client.Post("http://"+address+"/broken", "text/plain", strings.NewReader("order"))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if body, err := io.ReadAll(response.Body); !strings.HasSuffix(string(body), "end\n") {
		return fmt.Errorf("%s: %s: %s, %v", address, response.Status, body, err)
	}
	return nil
}

// startPosts posts to addresses, on new and on kept connections, until stop is called.
func startPosts(t *testing.T, addresses ...string) (stop func()) {
	var clients errgroup.Group
	var stopped atomic.Bool
	for _, address := range addresses {
		for _, fresh := range []bool{false, true} {
			client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: fresh}}
			clients.Go(func() (err error) {
				defer client.CloseIdleConnections()
				for ; err == nil && !stopped.Load() && t.Context().Err() == nil; time.Sleep(5 * time.Millisecond) {
					err = post(client, address)
				}
				return err
			})
		}
	}
	return func() { t.Helper(); stopped.Store(true); must(t, clients.Wait()) }
}

// connectClient makes the client pod connect to an echo server. It returns the first
// line of the pod's answer, and the rest, which ends with the connection.
func (c *labCluster) connectClient(to string) (string, io.ReadCloser) {
	c.t.Helper()
	response, err := (&http.Client{Transport: &http.Transport{}, Timeout: 5 * time.Minute}).Get("http://" + c.nodes["n1"].address + ":30001/hold?to=" + to)
	must(c.t, err)
	c.t.Cleanup(func() { response.Body.Close() })
	line, _ := bufio.NewReader(response.Body).ReadString('\n')
	return line, response.Body
}

func (c *labCluster) expectConnect(to, want string) io.ReadCloser {
	c.t.Helper()
	line, rest := c.connectClient(to)
	if !strings.Contains(line, want) {
		c.t.Fatalf("connect to %s: got %q, want %q", to, line, want)
	}
	return rest
}

// awaitProxies waits until a node has a number of writ-proxy processes.
func (c *labCluster) awaitProxies(node string, want int) (pids []int) {
	c.t.Helper()
	for start := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		pids = nil
		for _, p := range harness.ListProcesses() {
			if strings.HasPrefix(p.Command, "writ-proxy") && strings.Contains(p.Command, filepath.Join(c.dir, node, "proxy")) {
				pids = append(pids, p.PID)
			}
		}
		if len(pids) == want {
			return pids
		}
		if time.Since(start) > time.Minute {
			c.t.Fatalf("%s has the proxies %v, want %d", node, pids, want)
		}
	}
}

func TestContainerdEveryNodeServes(t *testing.T) {
	testenv.RequireSuite(t, "system")
	if !enterContainerdLab(t) {
		return
	}
	c := newLabCluster(t)
	c.startServer(labAddress, "--node-grace-period=10m")
	c.joinNodes("n1", "n2", "n3")
	c.deployPublished()
	c.awaitPublished("n1", "n2", "n3")
	n3 := c.nodes["n3"].address
	health := "curl -s -m 20 -w %{http_code} " + n3 + ":10256/healthz"
	c.await("ok\n200", health)
	c.run("kubectl cordon n3")
	c.await("draining\n503", health)

	// A cordoned node without pods serves, even without its agent.
	stop := startPosts(t, n3, n3+":9000")
	stopProcess(c.agents["n3"], syscall.SIGTERM)
	c.await("draining\n503", health)
	c.startAgent("n3")
	c.run("kubectl uncordon n3")
	c.await("ok\n200", health)
	stop()

	// The server's node loses power and stays Ready. The Ingress has idle connections to it.
	c.disconnect(c.nodes["n2"])
	for range 2 {
		c.run("curl -sSf -m 30 " + n3 + "/broken")
	}
	c.await("do not answer", "cat n1.log")
	client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	for range 8 {
		must(t, post(client, n3))
		must(t, post(client, n3+":9000"))
		c.expectConnect("echoes:7000", "connected").Close()
	}
	c.run("kubectl delete node n2 n3")
	c.awaitPublished("n1")
	c.awaitProxies("n3", 0)

	// An agent that was down when its Node was deleted cleans up at its next start.
	stopProcess(c.agents["n1"], syscall.SIGKILL)
	c.run("kubectl delete node n1")
	c.expectRemovalAtStart("n1")
}

func TestContainerdTrafficOutlivesAgent(t *testing.T) {
	testenv.RequireSuite(t, "system")
	if !enterContainerdLab(t) {
		return
	}
	startOutside(t)
	echo, err := net.Listen("tcp4", ":7000")
	must(t, err)
	defer echo.Close()
	go func() {
		for conn, err := echo.Accept(); err == nil; conn, err = echo.Accept() {
			go func() { defer conn.Close(); fmt.Fprintln(conn, "outside"); _, _ = io.Copy(conn, conn) }()
		}
	}()
	c := newLabCluster(t)
	c.startServer(labAddress, "--node-grace-period=10m")
	c.joinNodes("n1", "n2")
	c.deployPublished()
	n1 := c.nodes["n1"].address
	c.await("^end", "curl -s -m 20 "+n1+"/broken")
	c.await("^end", "curl -s -m 20 "+n1+":9000/broken")
	held := c.expectConnect("img.cdn.example:7000", "connected outside")
	stop := startPosts(t, n1, n1+":9000", n1+":30002")
	expectUndisturbed := func() {
		t.Helper()
		c.expectConnect("192.0.2.12:7000", "connected outside") // by the earlier answer
		c.expectConnect("img.cdn.example:7000", "connected outside")
		c.expectConnect("echo:7000", "connected")
		c.expectConnect("example.com:7000", "lookup example.com")
		c.expectConnect("192.0.2.10:7000", "connection refused")
		c.expectConnect("192.0.2.12:8000", "connection refused")
		if broken := c.run("curl -sS -m 20 " + n1 + ":30001/broken"); broken != "end\n" {
			t.Fatalf("connections ended: %s", broken)
		}
	}
	restartAgent := func(binary string) {
		t.Helper()
		c.run("kubectl cordon n1")
		c.startAgentOf(binary, "n1")
		c.await("draining", "curl -s -m 20 "+n1+":10256/healthz")
		c.run("kubectl uncordon n1")
		c.await("ok", "curl -s -m 20 "+n1+":10256/healthz")
	}
	stopProcess(c.agents["n1"], syscall.SIGKILL)
	expectUndisturbed()
	restartAgent("writ")
	c.awaitProxies("n1", 1)
	c.await("example.com", "kubectl get events") // what was refused meanwhile
	stopProcess(c.agents["n1"], syscall.SIGTERM)
	expectUndisturbed()

	upgraded := filepath.Join(t.TempDir(), "writ")
	must(t, exec.Command("cp", filepath.Join(harness.BinDir, "writ"), upgraded).Run())
	restartAgent(upgraded)
	c.awaitProxies("n1", 2)
	expectUndisturbed()
	stop()

	// A revocation reaches the old proxy, also from a later agent.
	stopProcess(c.agents["n1"], syscall.SIGKILL)
	c.run("kubectl delete dependency outside")
	restartAgent(upgraded)
	if rest, err := io.ReadAll(held); !strings.Contains(string(rest), "reset by peer") && !strings.Contains(string(rest), "broken pipe") {
		t.Errorf("the revoked connection ended with %q, %v", rest, err)
	}
	c.expectConnect("192.0.2.12:7000", "connection refused")
	c.run("kubectl delete service client") // ends the other connections that were held
	current := c.awaitProxies("n1", 1)[0]

	must(t, syscall.Kill(current, syscall.SIGKILL))
	c.await("has failed", "cat n1.log")
	c.await("end", "curl -s -m 20 "+n1+"/broken")
	stopProcess(c.agents["n1"], syscall.SIGKILL)
	must(t, os.RemoveAll(filepath.Join(c.dir, "n1", "proxy")))
	c.awaitProxies("n1", 0)
}
