package systemtest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
)

// scaleCluster is a control plane under load. Only Writ's has a binary and a pid.
type scaleCluster struct {
	b                  *testing.B
	binary, kubeconfig string
	pid, nodes         int
	project            string
	client             *client.Client
}

// startScaleCluster starts the server of a binary, by default this one.
func startScaleCluster(b *testing.B, binary string, flags ...string) *scaleCluster {
	dir := b.TempDir()
	c := &scaleCluster{b: b, binary: cmp.Or(binary, filepath.Join(harness.BinDir, "writ")), kubeconfig: filepath.Join(dir, "data", "admin.kubeconfig"), project: b.TempDir()}
	var ended <-chan struct{}
	c.pid, ended = harness.StartProgram(b, dir, c.binary, append([]string{"server", "--data", "data", "--listen", "127.0.0.1:0"}, flags...)...)
	harness.AwaitReady(b, c.kubeconfig, ended)
	c.connect()
	return c
}

func (c *scaleCluster) connect() {
	var err error
	c.client, err = client.FromKubeconfig(c.kubeconfig)
	c.check(err)
	c.b.Cleanup(c.client.Close)
}

func (c *scaleCluster) check(err error) {
	c.b.Helper()
	if err != nil {
		c.b.Fatal(err)
	}
}

func mustParse(b *testing.B, text string) object.Object {
	o, err := object.Parse([]byte(text))
	if err != nil {
		b.Fatal(err)
	}
	return o
}

func generateGraph(b *testing.B, services, replicas int, tag string) []object.Object {
	return generateGraphIn(b, "default", services, replicas, tag)
}

// generateGraphIn returns services that each depend on up to six earlier ones.
func generateGraphIn(b *testing.B, namespace string, services, replicas int, tag string) (objects []object.Object) {
	random := rand.New(rand.NewPCG(1, 1))
	add := func(apiVersion, kind, name, spec string) {
		objects = append(objects, mustParse(b, fmt.Sprintf(`{"apiVersion": %q, "kind": %q, "metadata": {"namespace": %q, "name": %q}, "spec": {%s}}`, apiVersion, kind, namespace, name, spec)))
	}
	for i := range services {
		name := fmt.Sprint("s", i)
		labels := fmt.Sprintf(`{"app": %q}`, name)
		add("apps/v1", "Deployment", name, fmt.Sprintf(`"replicas": %d, "selector": {"matchLabels": %s}, "template": {"metadata": {"labels": %[2]s},
			"spec": {"containers": [{"name": "c", "image": "example/app:%s", "ports": [{"containerPort": 80}]}]}}`, replicas, labels, tag))
		add("v1", "Service", name, `"ports": [{"port": 80}], "selector": `+labels)
		for _, j := range random.Perm(i)[:min(i, 6)] {
			add("writ.dev/v1alpha1", "Dependency", fmt.Sprint(name, "-s", j),
				fmt.Sprintf(`"consumer": {"kind": "Deployment", "name": %q}, "target": {"service": {"name": "s%d", "ports": ["80"]}}`, name, j))
		}
	}
	return objects
}

func generatePods(b *testing.B, n int) (pods []object.Object) {
	for i := range n {
		pods = append(pods, mustParse(b, fmt.Sprintf(`{"apiVersion": "v1", "kind": "Pod", "metadata": {"namespace": "default", "name": "p%d", "labels": {"app": "bench"}},
			"spec": {"containers": [{"name": "c", "image": "example/app:1", "resources": {"requests": {"cpu": "10m", "memory": "16Mi"}}}]}}`, i)))
	}
	return pods
}

func (c *scaleCluster) runWrit(args ...string) *syscall.Rusage {
	cmd := exec.Command(c.binary, append(args, "--kubeconfig", c.kubeconfig)...)
	cmd.Env = append(os.Environ(), "WRIT_CACHE="+c.kubeconfig+".cache")
	if out, err := cmd.CombinedOutput(); err != nil {
		c.b.Fatalf("writ %v: %v\n%s", args, err, out[max(0, len(out)-2000):])
	}
	return cmd.ProcessState.SysUsage().(*syscall.Rusage)
}

func (c *scaleCluster) applyGraph(services, replicas int, tag string) {
	c.writeGraph(services, replicas, tag)
	c.runWrit("apply", c.project, "--yes", "--no-wait")
}

func (c *scaleCluster) writeGraph(services, replicas int, tag string) {
	c.writeObjects(c.project, generateGraph(c.b, services, replicas, tag))
}

func (c *scaleCluster) writeObjects(dir string, objects []object.Object) {
	items, err := json.MarshalIndent(objects, "", " ")
	c.check(err)
	c.check(os.WriteFile(filepath.Join(dir, "graph.json"), fmt.Appendf(nil, `{"apiVersion": "v1", "kind": "List", "items": %s}`, items), 0o644))
}

// rollOut applies the graph and waits until all its pods are new and available.
func (c *scaleCluster) rollOut(services, replicas int, tag string) {
	c.applyGraph(services, replicas, tag)
	c.waitFor(api.Deployment, services, api.ListOptions{}, func(o object.Object) bool {
		d, err := api.Decode[appsv1.Deployment](o)
		c.check(err)
		s, want := d.Status, int32(replicas)
		return s.ObservedGeneration == d.Generation && s.Replicas == want && s.UpdatedReplicas == want && s.AvailableReplicas == want
	})
}

// waitFor watches until n objects have satisfied done.
func (c *scaleCluster) waitFor(kind api.Kind, n int, o api.ListOptions, done func(object.Object) bool) {
	ctx, cancel := context.WithTimeout(c.b.Context(), 30*time.Minute)
	defer cancel()
	o.FewBookmarks = true
	for seen := map[string]bool{}; ; {
		events, err := c.client.Watch(ctx, kind, 0, o)
		if err != nil {
			c.b.Fatalf("%d of %d %s are done: %v", len(seen), n, kind.Resource, err)
		}
		for e := range events {
			if e.Type != api.Bookmark && done(e.Object) {
				if seen[e.Object.Name()] = true; len(seen) == n {
					return
				}
			}
		}
	}
}

// createAll creates objects from 16 concurrent clients.
func (c *scaleCluster) createAll(objects []object.Object) error {
	g, ctx := errgroup.WithContext(c.b.Context())
	g.SetLimit(16)
	for _, o := range objects {
		g.Go(func() error {
			_, err := c.client.Create(ctx, o)
			return err
		})
	}
	return g.Wait()
}

func (c *scaleCluster) createUntilBound(objects []object.Object, pods int) time.Duration {
	begin := time.Now()
	c.check(c.createAll(objects))
	c.waitFor(api.Pod, pods, api.ListOptions{FieldSelector: "spec.nodeName!="}, func(object.Object) bool { return true })
	return time.Since(begin)
}

// planCost is the wall time of a plan, the CPU time of client and server, and the
// client's memory.
type planCost struct{ wall, cpu, peakMiB float64 }

// measurePlan returns the median of three plans that must have no changes.
func (c *scaleCluster) measurePlan(flags ...string) planCost {
	var runs []planCost
	for range 3 {
		begin, server := time.Now(), c.readCPU()
		usage := c.runWrit(append([]string{"plan", c.project}, flags...)...)
		own := time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
		runs = append(runs, planCost{time.Since(begin).Seconds(), own.Seconds() + c.readCPU() - server, float64(usage.Maxrss) / 1024})
	}
	slices.SortFunc(runs, func(a, b planCost) int { return cmp.Compare(a.wall, b.wall) })
	return runs[1]
}

// measureCPU returns the server's CPU time from idle, through work, until idle.
func (c *scaleCluster) measureCPU(work func()) float64 {
	c.waitIdle()
	before := c.readCPU()
	work()
	c.waitIdle()
	return c.readCPU() - before
}

// waitIdle waits for a second in which the server uses little more CPU time than
// its nodes' heartbeats take.
func (c *scaleCluster) waitIdle() {
	limit := 0.03 + float64(c.nodes)*0.0004
	for before := math.Inf(-1); c.readCPU()-before > limit; time.Sleep(time.Second) {
		before = c.readCPU()
	}
}

func (c *scaleCluster) readProc(name, after string, field int) float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", c.pid, name))
	c.check(err)
	_, rest, _ := strings.Cut(string(text), after)
	n, err := strconv.ParseFloat(strings.Fields(rest)[field], 64)
	c.check(err)
	return n
}

func (c *scaleCluster) readCPU() (seconds float64) {
	const utime, stime, ticks = 11, 12, 100
	return (c.readProc("stat", ")", utime) + c.readProc("stat", ")", stime)) / ticks
}

func (c *scaleCluster) readPeakMiB() float64 { return c.readProc("status", "VmHWM:", 0) / 1024 }
