package nodeagent

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/internal/testenv"
)

// savingPod logs what its hook wrote after the stop signal, and exits with 0 once /v/go exists.
const savingPod = `
volumes: [{name: v, emptyDir: {}}]
containers:
- name: app
  args: [do, wait, cat /v/hook, await /v/go]
  volumeMounts: [{name: v, mountPath: /v}]
  lifecycle: {preStop: {exec: {command: [APP, do, append /v/hook ran]}}}`

const waitingJob = "restartPolicy: Never\ncontainers: [{name: app, args: [do, wait]}]"

func (c *cluster) awaitCondition(t corev1.NodeConditionType, want bool) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("%s is %v", t, want), func() error {
		n, err := get[corev1.Node](c.t.Context(), c.system, api.Node.Key("", nodeName))
		c.must(err)
		got := slices.ContainsFunc(n.Status.Conditions, func(have corev1.NodeCondition) bool {
			return have.Type == t && have.Status == corev1.ConditionTrue
		})
		if got != want {
			return fmt.Errorf("conditions: %v", n.Status.Conditions)
		}
		return nil
	})
}

func (c *cluster) launchWaiting(name, spec string) *corev1.Pod {
	p := c.launch(name, spec)
	c.awaitLog(p, "waiting")
	return c.until(p, "ready", podstate.IsReady)
}

func (c *cluster) expectPreviousLog(p *corev1.Pod, want string) {
	c.t.Helper()
	if log, err := c.log(p, "previous=true"); !strings.Contains(log, want) {
		c.t.Errorf("previous log of %s: %q, %v; want %q", p.Name, log, err, want)
	}
}

func TestShutdown(t *testing.T) { runOnBothRuntimes(t, testShutdown) }

func testShutdown(t *testing.T, c *cluster) {
	db := c.launchWaiting("db", savingPod)
	web := c.launchWaiting("web", savingPod)
	grant := grantOf(web, c.service("default", "db", corev1.ServiceTypeClusterIP), db)
	c.create(api.GrantKind, grant)
	job := c.launchWaiting("job", waitingJob) // starts once the Grant is enforced

	c.cancel(ErrShutdown)
	c.awaitCondition(affinity.NodeShuttingDown, true)
	late := c.launch("late", waitingJob)
	c.awaitLog(web, "got terminated\n/v/hook=ran")
	c.awaitStatus(job, "Phase:Failed", "ExitCode:0", "Reason:NodeShutdown", "Type:DisruptionTarget,Status:True")
	if !podstate.IsReady(c.reload(db)) {
		t.Fatal("the provider left its Service before its consumer had stopped")
	}

	c.must(os.WriteFile(c.podFile(web, "volumes/v/go"), nil, 0o644))
	c.awaitStatus(db, "Type:Ready,Status:False")
	if _, err := os.Stat(c.podFile(db, "volumes/v/hook")); err == nil {
		t.Error("the provider's hook ran while it was an endpoint")
	}
	c.must(c.system.Delete(t.Context(), api.GrantKind.Key("", grant.Name), ""))
	c.awaitLog(db, "got terminated\n/v/hook=ran")
	c.must(os.WriteFile(c.podFile(db, "volumes/v/go"), nil, 0o644))
	c.stop()

	c.awaitStatus(late, "Phase:Pending")
	if c.daemon != nil && strings.Contains(fmt.Sprint(c.daemon.Leftovers()), "/pod-") {
		t.Errorf("left behind: %v", c.daemon.Leftovers())
	}

	c.start(c.client())
	c.awaitCondition(affinity.NodeShuttingDown, false)
	c.running(late)
	for _, p := range []*corev1.Pod{web, db} {
		c.awaitStatus(p, "Type:Ready,Status:True", "RestartCount:1", "Reason:NodeShutdown")
		c.expectPreviousLog(p, "/v/hook=ran")
		c.must(os.WriteFile(c.podFile(p, "volumes/v/go"), nil, 0o644))
	}
}

func TestShutdownFailsHealthCheck(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	c := newCluster(t)
	c.stop()
	c.publish = fmt.Sprintf("127.200.%d.%d", rand.N(256), 1+rand.N(254)) // the port is fixed
	c.start(c.client())
	web := c.launchWaiting("web", savingPod)
	c.service("default", "web", corev1.ServiceTypeNodePort)
	checkHealth := func(want int) error {
		response, err := http.Get(fmt.Sprintf("http://%s:%d/healthz", c.publish, healthPort))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != want {
			return fmt.Errorf("the health check answers %s, want %d", response.Status, want)
		}
		return nil
	}
	c.eventually("the node is healthy", func() error { return checkHealth(http.StatusOK) })

	c.cancel(ErrShutdown)
	c.awaitStatus(web, "Type:Ready,Status:False")
	c.must(checkHealth(http.StatusServiceUnavailable))
	c.must(os.WriteFile(c.podFile(web, "volumes/v/go"), nil, 0o644))
}

// cutClient writes no status once isCut is set.
type cutClient struct {
	api.Client
	isCut atomic.Bool
}

func (c *cutClient) UpdateStatus(ctx context.Context, o object.Object) (object.Object, error) {
	if c.isCut.Load() {
		return o, errors.New("connection refused")
	}
	return c.Client.UpdateStatus(ctx, o)
}

// The consumer also never exits, and must leave its provider time to stop.
func TestShutdownWithoutServer(t *testing.T) {
	testenv.RequireSuite(t, "system")
	c := newContainerdCluster(t)
	c.stop()
	client := &cutClient{Client: c.client()}
	c.shutdownTimeout = 4 * time.Second
	c.start(client)
	db := c.launchWaiting("db", "containers: [{name: app, args: [do, wait]}]")
	web := c.launchWaiting("web", savingPod)
	c.create(api.GrantKind, grantOf(web, c.service("default", "db", corev1.ServiceTypeClusterIP), db))
	job := c.launchWaiting("job", waitingJob)

	client.isCut.Store(true)
	c.cancel(ErrShutdown)
	c.stop()
	c.awaitStatus(job, "Phase:Running")

	c.start(c.client())
	c.awaitStatus(job, "Phase:Failed", "ExitCode:0", "Reason:NodeShutdown", "Type:DisruptionTarget,Status:True")
	c.awaitStatus(db, "RestartCount:1", "ExitCode:0", "Reason:NodeShutdown")
	c.awaitStatus(web, "Type:Ready,Status:True", "RestartCount:1", "ExitCode:137", "Reason:NodeShutdown")
	if _, err := os.Stat(c.podFile(web, "volumes/v/hook")); err != nil {
		t.Errorf("the hook did not run, or the emptyDir was lost: %v", err)
	}
}

func TestShutdownBeforeRegistration(t *testing.T) {
	testenv.RequireSuite(t, "system")
	c := newContainerdCluster(t)
	job := c.launchWaiting("job", waitingJob)
	c.stop()

	c.start(stalledClient{c.client()})
	c.cancel(ErrShutdown)
	c.stop()

	c.start(c.client())
	c.awaitStatus(job, "Phase:Failed", "Type:DisruptionTarget,Status:True")
	c.awaitLog(job, "got terminated")
}

func TestShutdownOrder(t *testing.T) {
	for edges, want := range map[string]string{
		"a>b b>c":           "map[b:[a] c:[a b]]",
		"a>remote remote>c": "map[c:[a]]",
		"a>b b>a b>c c>c":   "map[c:[a b]]",
		"a>b b>a?":          "map[b:[a]]",
	} {
		var grants []*api.Grant
		for edge := range strings.FieldsSeq(edges) {
			edge, isObserved := strings.CutSuffix(edge, "?")
			from, to, _ := strings.Cut(edge, ">")
			grants = append(grants, &api.Grant{Spec: api.GrantSpec{
				Observed: isObserved,
				From:     []api.GrantSource{{PodUID: from}},
				Ports:    []api.GrantPort{{Endpoints: []api.GrantEndpoint{{PodUID: to}}}},
			}})
		}

		if got := fmt.Sprint(orderShutdown([]string{"a", "b", "c"}, grants)); got != want {
			t.Errorf("%s: got %s, want %s", edges, got, want)
		}
	}
}
