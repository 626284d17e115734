package systemtest

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// startShopLoad requests the orders through the Ingress until stop is called,
// which fails the test if any request failed.
func startShopLoad(t *testing.T, node string) (stop func()) {
	var clients errgroup.Group
	var stopped atomic.Bool
	var served atomic.Int64
	for i := range 4 {
		client := &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DisableKeepAlives: i%2 == 0}}
		clients.Go(func() error {
			for ; !stopped.Load(); time.Sleep(10 * time.Millisecond) {
				request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+node+"/api/orders", nil)
				request.Host = "shop.localhost"
				response, err := client.Do(request)
				if err != nil {
					return err
				}
				body, err := io.ReadAll(response.Body)
				response.Body.Close()
				if !strings.Contains(string(body), "teapot") {
					return fmt.Errorf("%s: %s, %v", response.Status, body, err)
				}
				served.Add(1)
			}
			return nil
		})
	}
	return func() {
		t.Helper()
		stopped.Store(true)
		if err := clients.Wait(); err != nil || served.Load() == 0 {
			t.Fatalf("%d requests succeeded; first failure: %v", served.Load(), err)
		}
		t.Logf("%d requests, none failed", served.Load())
	}
}

// deployShop applies the shop, places an order, and returns a curl command that
// lacks only the path.
func (c *labCluster) deployShop() (curl string) {
	c.runOnPath(harness.FindSource("examples/shop"), "writ", "apply", "-y", "--timeout=7m")
	curl = "curl -sSL -m 5 -H Host:shop.localhost " + c.nodes["n1"].address
	c.await("<h1>Shop", curl+"/")
	c.await("teapot", curl+"/api/orders -d item=teapot")
	return curl
}

// moveStateless replaces the pods of web and api, and waits for the old ones to end.
func (c *labCluster) moveStateless() {
	for _, name := range []string{"api", "web"} {
		c.run(`kubectl patch deploy ` + name + ` -p {"spec":{"template":{"spec":{"tolerations":[` +
			`{"key":"node.kubernetes.io/unreachable","operator":"Exists","effect":"NoExecute","tolerationSeconds":2}]}}}}`)
		c.run("kubectl rollout status --timeout=3m deploy " + name)
	}
	c.await(`^$`, "kubectl get pods -o jsonpath={..deletionTimestamp}")
}

func TestShopOnThreeNodes(t *testing.T) {
	testenv.RequireSuite(t, "shop")
	testenv.RequireFull(t)
	t.Parallel()
	parts := findShopParts(t)
	if !enterContainerdLab(t) {
		return
	}
	startShopServices(t, parts)
	c := newLabCluster(t)
	c.startServer(labAddress, "--metrics-interval=1s")
	c.joinNodes("n1")
	curl := c.deployShop()
	c.expectCanaries(t)
	const stateless = "kubectl get pods -l app.kubernetes.io/name!=api-db,app.kubernetes.io/name!=api-cache -o jsonpath={.items[*].spec.nodeName}"

	// The Ingress, PostgreSQL and Redis stay on n1. The rest rolls to n2, which is drained.
	stop := startShopLoad(t, c.nodes["n1"].address)
	c.run("writ rotate api-db")
	c.run("writ rotate api-cache")
	c.run("kubectl cordon n1")
	c.joinNodes("n2")
	c.moveStateless()
	c.await(`^n2 n2 n2 n2$`, stateless)
	c.joinNodes("n3")
	if out := c.run("kubectl drain n2 --timeout=4m"); !strings.Contains(out, "disruption budget") {
		t.Errorf("no eviction waited for its budget:\n%s", out)
	}
	c.await(`^n3 n3 n3 n3$`, stateless)
	stop()
	c.await("example.com/ answered 200", curl+"/api/supplier")
	c.await("lookup example.net", curl+"/api/tracker")
	c.await("server", "kubectl exec deploy/web -- cat /etc/nginx/conf.d/default.conf")

	// The pods of a partitioned node are replaced, and end when it is back.
	c.run("kubectl uncordon n2")
	c.disconnect(c.nodes["n3"])
	c.await(`(n2.*){4}`, stateless)
	c.await(`(?i)evict.*n3`, "kubectl get events")
	c.run("kubectl rollout status --timeout=3m deploy api web")
	c.await("teapot", curl+"/api/orders")
	stop = startShopLoad(t, c.nodes["n1"].address)
	c.connect(c.nodes["n3"])
	c.await(`^n2 n2 n2 n2$`, stateless)
	c.await(`n3 +Ready`, "writ get nodes")
	stop()
}

func TestShopSurvivesItsLeader(t *testing.T) {
	testenv.RequireSuite(t, "shop")
	testenv.RequireFull(t)
	t.Parallel()
	parts := findShopParts(t)
	if !enterContainerdLab(t) {
		return
	}
	startShopServices(t, parts)
	c := newLabCluster(t)
	servers := map[string]*exec.Cmd{labAddress: c.startServer(labAddress)}
	join := strings.Fields(c.await(`--join \S+ --token \S+`, "writ token create --server"))
	for _, name := range []string{"s2", "s3"} {
		m := c.addMachine(name)
		servers[m.address] = c.start(name, m, append([]string{"writ", "server", "--data=" + name, "--listen=:6443"}, join...)...)
		c.await("serving", "cat "+name+".log")
	}
	c.joinNodes("n1", "n2")
	c.deployShop()
	stop := startShopLoad(t, c.nodes["n1"].address)
	old := strings.Fields(c.run("kubectl get pods -l app.kubernetes.io/name!=api-db,app.kubernetes.io/name!=api-cache -o name"))
	leader := c.await(`"address":"([0-9.]+):6443","role":"leader"`, "kubectl get --raw /writ/v1/members")
	c.run("kubectl rollout restart deploy api web")
	stopProcess(servers[leader], syscall.SIGKILL)
	delete(servers, leader)

	// The agents and writ were given only the first server. kubectl cannot fail over.
	c.run("writ get pods")
	for address := range servers {
		kubectl := "kubectl --server=https://" + address + ":6443 "
		c.run(kubectl + "rollout status --timeout=3m deploy api web")
		c.await(`^$`, kubectl+"get --ignore-not-found "+strings.Join(old, " "))
		c.await("proxy_pass", kubectl+"exec deploy/web -- cat /etc/nginx/conf.d/default.conf")
	}
	stop()
}
