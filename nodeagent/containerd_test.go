//go:build linux

package nodeagent

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/image"
	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd/containerdtest"
	"github.com/writ-dev/writ/nodeagent/runtime/sandbox"
)

func (c *cluster) openRuntime(images *image.Store) (runtime.Runtime, error) {
	dir := filepath.Join(c.dir, "run")
	if c.daemon == nil {
		return sandbox.New(sandbox.Options{Dir: dir, Images: images})
	}
	return containerd.New(c.t.Context(), containerd.Options{Dir: dir, Images: images, Socket: c.daemon.Socket, CgroupParent: c.daemon.CgroupParent})
}

func newContainerdCluster(t *testing.T) *cluster {
	d := containerdtest.Start(t)
	c := newCluster(t)
	c.stop()
	c.daemon, c.dir = d, d.Dir
	c.start(c.client())
	return c
}

func (c *cluster) podFile(p *corev1.Pod, name string) string {
	return filepath.Join(c.dir, "agent", "volumes", string(p.UID), name)
}

func (c *cluster) reload(p *corev1.Pod) *corev1.Pod {
	return c.until(p, "exists", func(*corev1.Pod) bool { return true })
}

func TestContainerdLimits(t *testing.T) {
	testenv.RequireSuite(t, "system")
	c := newContainerdCluster(t)
	hog := c.launch("hog", `
restartPolicy: Never
containers: [{name: app, args: [do, allocate 200], resources: {limits: {cpu: 1, memory: 32Mi}}}]`)
	idle := c.launch("idle", `containers: [{name: app, args: [do, cat /proc/self/oom_score_adj, wait]}]`)
	c.awaitStatus(hog, "Phase:Failed", "OOMKilled", "ExitCode:137", "Guaranteed")
	c.awaitEventText("killed at its memory limit of 32Mi")
	c.awaitStatus(idle, "BestEffort")
	c.awaitLog(idle, "oom_score_adj=1000")
}

func (c *cluster) awaitEventText(text string) {
	c.eventually("an Event says "+text, func() error {
		events, err := c.client().List(c.t.Context(), api.EventKind, api.ListOptions{})
		if err == nil && !slices.ContainsFunc(events.Items, func(e object.Object) bool { return strings.Contains(string(e.JSON()), text) }) {
			err = errors.New("there is none")
		}
		return err
	})
}

// The kernel weighs oom_score_adj against the limit that is reached, not the machine's memory.
func TestContainerdParentLimit(t *testing.T) {
	testenv.RequireSuite(t, "system")
	c := newContainerdCluster(t)
	c.daemon.LimitMemory(300 << 20)
	web := c.launch("web", `containers: [{name: app, args: [do, cat /proc/self/oom_score_adj, wait], resources: {requests: {memory: 150Mi}}}]`)
	c.awaitLog(web, "oom_score_adj=500")

	// Its class keeps the agent from evicting it first.
	c.create(api.PriorityClass, &schedulingv1.PriorityClass{Name: "system-cluster-critical", Value: criticalPriority})
	hog := c.launch("hog", `
restartPolicy: Never
priorityClassName: system-cluster-critical
containers: [{name: app, args: [do, allocate 400], resources: {requests: {memory: 1Mi}, limits: {memory: 1Gi}}}]`)
	c.awaitStatus(hog, "Phase:Failed", "OOMKilled")
	c.awaitEventText("of its limit of 1Gi")
}

func TestContainerdAdoption(t *testing.T) {
	testenv.RequireSuite(t, "system")
	c := newContainerdCluster(t)
	c.createYAML(api.ConfigMap, "conf", "data: {a: one}")
	c.createYAML(api.ConfigMap, "fixed", "data: {a: kept}")
	web := c.launch("web", `
volumes:
- {name: v, emptyDir: {}}
- {name: conf, configMap: {name: conf}}
- {name: fixed, configMap: {name: fixed, items: [{key: a, path: dir/a}]}}
initContainers:
- {name: init, args: [do, append /v/runs x], volumeMounts: [{name: v, mountPath: /v}]}
- {name: side--car, restartPolicy: Always, args: [do, wait]}
containers:
- name: app
  args: [do, await /v/away, cat /v/runs, await /conf/b, await /v/back, cat /fixed/a, wait]
  volumeMounts: [{name: v, mountPath: /v}, {name: conf, mountPath: /conf}, {name: fixed, mountPath: /fixed, subPath: dir}, {name: v, mountPath: /conf/nested}]
  readinessProbe: {exec: {command: [APP, do]}, initialDelaySeconds: 1, timeoutSeconds: 30}`)
	const exits = `
volumes: [{name: v, emptyDir: {}}]
containers: [{name: app, args: [do, await /v/away, exit 3], volumeMounts: [{name: v, mountPath: /v}]}]`
	job, crasher, deleted := c.launch("job", "restartPolicy: Never"+exits), c.launch("crasher", exits), c.launch("deleted", exits)
	for _, p := range []*corev1.Pod{web, job, crasher, deleted} {
		c.awaitStatus(p, "Type:Ready,Status:True")
	}
	c.stop()

	web = c.reload(web)
	for _, p := range []*corev1.Pod{web, job, crasher} {
		c.must(os.WriteFile(c.podFile(p, "volumes/v/away"), nil, 0o644))
	}
	c.must(os.WriteFile(c.podFile(web, "init.exit.json"), []byte("{"), 0o600))
	c.must(c.system.Delete(t.Context(), api.Pod.Key("default", "deleted"), ""))
	_ = c.client().Delete(t.Context(), api.Pod.Key("default", "deleted"), "") // ends the grace period
	c.must(c.system.Delete(t.Context(), api.ConfigMap.Key("default", "conf"), ""))
	c.createYAML(api.ConfigMap, "conf", "data: {b: two}")
	c.daemon.Restart()
	c.start(c.client())

	c.awaitStatus(job, "Phase:Failed", "ExitCode:3", "RestartCount:0")
	c.awaitStatus(crasher, "CrashLoopBackOff", "ExitCode:3")
	c.eventually("the deleted pod is removed", func() error {
		if _, err := os.Stat(c.podFile(deleted, "")); err == nil || strings.Contains(fmt.Sprint(c.daemon.Leftovers()), string(deleted.UID)) {
			return errors.New("it is still there")
		}
		return nil
	})
	c.must(os.WriteFile(c.podFile(web, "volumes/v/back"), nil, 0o644))
	c.awaitLog(web, "/v/runs=x\n/fixed/a=kept\nwaiting")
	if now := c.reload(web); now.ResourceVersion != web.ResourceVersion {
		t.Errorf("the status was written:\n%v\nbefore:\n%v", &now.Status, &web.Status)
	}
}

// The agent may end before it has written any status.
func TestContainerdAdoptionWithStaleStatus(t *testing.T) {
	testenv.RequireSuite(t, "system")
	c := newContainerdCluster(t)
	p := c.launch("web", `
restartPolicy: OnFailure
volumes: [{name: v, emptyDir: {}}]
initContainers: [{name: init, args: [do, append /v/runs i], volumeMounts: [{name: v, mountPath: /v}]}]
containers: [{name: app, args: [do, append /v/runs a, wait], volumeMounts: [{name: v, mountPath: /v}]}]`)
	c.awaitLog(p, "waiting")
	c.stop()
	p = c.reload(p)
	p.Status.InitContainerStatuses, p.Status.ContainerStatuses = nil, nil
	o, err := api.Encode(api.Pod, p)
	c.must(err)
	_, err = c.system.UpdateStatus(t.Context(), o)
	c.must(err)
	c.start(c.client())
	c.awaitStatus(p, "Completed", "Running:&")
	if runs, err := os.ReadFile(c.podFile(p, "volumes/v/runs")); string(runs) != "ia" {
		t.Errorf("runs: %q, %v; want ia", runs, err)
	}
}

func TestContainerdOutageFailsNoProbe(t *testing.T) {
	testenv.RequireSuite(t, "system")
	c := newContainerdCluster(t)
	p := c.launch("web", `
volumes: [{name: v, emptyDir: {}}]
containers:
- name: app
  args: [do, await /v/back, await /v/probed, wait]
  volumeMounts: [{name: v, mountPath: /v}]
  livenessProbe: {exec: {command: [APP, do, append /v/probed x]}, periodSeconds: 1, timeoutSeconds: 4, failureThreshold: 2}`)
	probed := c.podFile(p, "volumes/v/probed")
	for range 2 {
		c.eventually("a probe", func() error { return os.Remove(probed) })
	}
	c.daemon.Kill()
	late := c.launch("late", "restartPolicy: Never\ncontainers: [{name: app, args: [do]}]")
	time.Sleep(11 * time.Second) // long enough for two timeouts
	c.awaitCondition(affinity.NodeRuntimeUnavailable, true)
	c.awaitCondition(corev1.NodeReady, true)
	c.must(errors.Join(os.RemoveAll(probed), os.WriteFile(c.podFile(p, "volumes/v/back"), nil, 0o644)))
	c.daemon.Restart()
	c.awaitLog(p, "waiting")
	c.awaitCondition(affinity.NodeRuntimeUnavailable, false)
	c.awaitStatus(late, "Phase:Succeeded")
	c.awaitStatus(p, "Type:Ready,Status:True", "RestartCount:0")
}

func runOnBothRuntimes(t *testing.T, test func(*testing.T, *cluster)) {
	t.Run("sandbox", func(t *testing.T) {
		testenv.RequireSuite(t, "slow")
		test(t, newCluster(t))
	})
	t.Run("containerd", func(t *testing.T) {
		testenv.RequireSuite(t, "system")
		test(t, newContainerdCluster(t))
	})
}

func TestContainerdInterruptedPostStartFails(t *testing.T) {
	testenv.RequireSuite(t, "system")
	c := newContainerdCluster(t)
	p := c.launch("web", `
restartPolicy: Never
terminationGracePeriodSeconds: 1
containers: [{name: app, args: [do, wait], lifecycle: {postStart: {exec: {command: [APP, do]}}}}]`)
	c.awaitStatus(p, "Type:Ready,Status:True")
	interrupted := c.launch("interrupted", `
terminationGracePeriodSeconds: 1
containers: [{name: slow, args: [do, wait], lifecycle: {postStart: {exec: {command: [APP, do, wait]}}}}]`)
	c.awaitEventText("Started container slow")
	c.stop()
	c.start(c.client())

	c.awaitEventText("hook of container slow was interrupted")
	c.awaitStatus(interrupted, "ExitCode:")
	c.awaitStatus(p, "Type:Ready,Status:True")
}
