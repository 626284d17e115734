package systemtest

import (
	"errors"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/writ-dev/writ/internal/testenv"
)

// TestMachineLoss cuts off a machine that has a node, and the server that the other node uses.
func TestMachineLoss(t *testing.T) {
	testenv.RequireSuite(t, "system")
	t.Parallel()
	if !enterContainerdLab(t) {
		return
	}

	c := newLabCluster(t)
	c.startServer(labAddress)
	for _, name := range []string{"n1", "n2"} {
		c.nodes[name] = c.addMachine(name)
		join := strings.Fields(c.await(`--join \S+ --token \S+`, "writ token create --server"))
		c.start(name+"-server", c.nodes[name], append([]string{"writ", "server", "--data=" + name + "-data", "--listen=" + c.nodes[name].address + ":6443"}, join...)...)
		c.await("serving", "cat "+name+"-server.log")
	}

	survivor := c.nodes["n1"].address
	token := c.await(`--token (\S+)`, "writ token create")
	for name := range c.nodes {
		c.startAgent(name, "--join=https://"+c.nodes["n2"].address+":6443", "--token="+token)
	}
	c.deployStream()
	c.runOnPath("testdata/nodes/api.yaml", "kubectl", "create", "--validate=false", "-f")

	const callAPI = ":30001/api"
	c.await(`^HTTP/2.0 200`, "curl -sS -m 20 "+survivor+callAPI)
	_, betweenPods := c.holdStream(survivor)
	published := c.holdPublished(survivor + ":30002")

	c.disconnect(c.nodes["n2"])
	// The pod has no timeout, so its first call lasts until the connection is reset.
	c.run("curl -sS -m 60 " + survivor + callAPI)
	c.await(`^HTTP/2.0 200`, "curl -sS -m 20 "+survivor+callAPI)

	c.await("a node is lost", "cat n1.log")
	rest, err := io.ReadAll(betweenPods)
	if !strings.Contains(string(rest), "reset by peer") {
		t.Errorf("the connection between pods ended with %q, %v", rest, err)
	}

	must(t, published.SetDeadline(time.Now().Add(time.Minute)))
	if _, err := io.ReadAll(published); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the connection to the published port ended with %v", err)
	}
}

// holdPublished returns an idle connection on which a stream pod has answered.
func (l *lab) holdPublished(address string) net.Conn {
	l.await("end", "curl -sS -m 20 "+address+"/broken")
	c, err := net.Dial("tcp", address)
	must(l.t, err)
	l.t.Cleanup(func() { c.Close() })

	_, err = io.WriteString(c, "GET /broken HTTP/1.1\r\nHost: pod\r\n\r\n")
	must(l.t, err)
	_, err = c.Read(make([]byte, 1))
	must(l.t, err)
	return c
}
