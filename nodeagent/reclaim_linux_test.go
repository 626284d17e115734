package nodeagent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/controllers"

	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/runtime/containerd/containerdtest"
)

// newReclaimCluster has a node of one CPU and 1 GiB, and the controllers that Jobs need.
func newReclaimCluster(t testing.TB, warmUp time.Duration) *cluster {
	d := containerdtest.Start(t)
	d.LimitMemory(1 << 30)
	c := newCluster(t)
	c.stop()
	c.daemon, c.dir, c.reclaimWarmUp = d, d.Dir, warmUp
	started := time.Now()
	c.start(c.client())

	// A registration that conflicts with the edit is repeated, and undoes it. It ends with the Lease.
	c.eventually("the node is registered", func() error {
		lease, err := get[coordinationv1.Lease](t.Context(), c.system, api.Lease.Key(leaseNamespace, nodeName))
		if err == nil && !lease.Spec.RenewTime.After(started) {
			return errors.New("the Lease is the previous agent's")
		}
		return err
	})

	c.editNode(func(n *corev1.Node) {
		n.Status.Allocatable[corev1.ResourceCPU], n.Status.Allocatable[corev1.ResourceMemory] = resource.MustParse("1"), resource.MustParse("1Gi")
	})
	ctx, cancel := context.WithCancel(context.Background())
	var group sync.WaitGroup
	t.Cleanup(func() { cancel(); group.Wait() })
	for _, create := range controllers.Select("scheduler", "job", "dependency") {
		loop, err := create(controller.Env{Client: c.system})
		c.must(err)
		group.Go(func() { _ = loop.Run(ctx) })
	}
	return c
}

// awaitReclaimable waits until the node advertises at least an amount.
func (c *cluster) awaitReclaimable(name corev1.ResourceName, least string) {
	c.t.Helper()
	c.eventually(string(name), func() error {
		n, err := get[corev1.Node](c.t.Context(), c.system, api.Node.Key("", nodeName))
		if err != nil {
			return err
		}
		if q, ok := n.Status.Allocatable[name]; !ok || q.Cmp(resource.MustParse(least)) < 0 {
			return fmt.Errorf("advertised: %v, amount %s, want at least %s", ok, &q, least)
		}
		return nil
	})
}

// createService creates a pod for the scheduler, with a volume at /v.
func (c *cluster) createService(name, steps, requests string) *corev1.Pod {
	c.createYAML(api.Pod, name, fmt.Sprintf(`spec:
  volumes: [{name: v, emptyDir: {}}]
  containers: [{name: app, image: %s, args: [do, %s], resources: {requests: %s}, volumeMounts: [{name: v, mountPath: /v}]}]`, appImage, steps, requests))
	return c.running(app(name))
}

// createJob creates a Job without retries, whose limits are also its requests.
func (c *cluster) createJob(name string, batch bool, parallelism int, steps, limits string) {
	annotations := ""
	if batch {
		annotations = api.AnnotationTier + ": " + api.TierBatch
	}
	c.createYAML(api.Job, name, fmt.Sprintf(`spec:
  backoffLimit: 0
  completions: 10000
  parallelism: %d
  template:
    metadata: {annotations: {%s}}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      containers: [{name: app, image: %s, args: [do, %s], resources: {limits: %s}}]`, parallelism, annotations, appImage, steps, limits))
}

func (c *cluster) listPods(prefix string) (found []*corev1.Pod) {
	pods, err := controller.List[corev1.Pod](c.t.Context(), c.system, api.Pod, "default")
	c.must(err)
	for _, p := range pods {
		if strings.HasPrefix(p.Name, prefix) {
			found = append(found, p)
		}
	}
	return found
}

func (c *cluster) readJobStatus(name string) batchv1.JobStatus {
	j, err := get[batchv1.Job](c.t.Context(), c.system, api.Job.Key("default", name))
	c.must(err)
	return j.Status
}

func TestContainerdReclaim(t *testing.T) {
	testenv.RequireSuite(t, "system")
	c := newReclaimCluster(t, time.Second)
	web := c.createService("web", "await /v/grow, allocate 300, wait", "{cpu: 500m, memory: 768Mi}")
	c.createJob("crunch", true, 1, "cat /proc/self/oom_score_adj, allocate 20, wait", "{cpu: 500m, memory: 760Mi}")
	c.eventually("the Job has a pod", func() error {
		if len(c.listPods("crunch")) == 0 {
			return errors.New("there is none")
		}
		return nil
	})

	// Both requests exceed the node, so the pod runs only on memory that the service leaves idle.
	batch := c.listPods("crunch")[0]
	c.running(batch)
	c.awaitLog(batch, "oom_score_adj=1000", "waiting")

	// The batch pod has all the CPU that is not reserved, and is not in a service's way.
	late := c.createService("late", "wait", "{cpu: 400m, memory: 200Mi}")
	if p := c.reload(batch); p.Status.Phase != corev1.PodRunning || p.DeletionTimestamp != nil {
		t.Fatalf("an idle service ended the batch pod: %v", &p.Status)
	}

	c.must(os.WriteFile(c.podFile(web, "volumes/v/grow"), nil, 0o644))
	c.awaitStatus(batch, "Phase:Failed", "Reason:Evicted", "services needed the memory", "Type:DisruptionTarget,Status:True")
	c.awaitLog(web, "waiting")
	for _, p := range []*corev1.Pod{web, late} {
		c.awaitStatus(p, "Type:Ready,Status:True", "RestartCount:0")
	}
	c.eventually("the Job has observed the eviction", func() error {
		return containsAll(fmt.Sprint("finalizers=", len(c.reload(batch).Finalizers), " active=", c.readJobStatus("crunch").Active), []string{"finalizers=0 active=0"})
	})
	if s := c.readJobStatus("crunch"); s.Failed != 0 || len(s.Conditions) > 0 {
		t.Errorf("the eviction counts against the Job: %v", &s)
	}
}

// BenchmarkReclaim runs the same Job for the same time with plain requests and in the
// batch tier. Two services request 60% of the node and use half of that.
func BenchmarkReclaim(b *testing.B) {
	if containerdtest.Check() != nil {
		b.Skip("needs root and containerd") // TestMain also runs benchmarks as nobody
	}
	const phase = 30 * time.Second
	c := newReclaimCluster(b, 0)
	c.daemon.PrioritizeCPU() // or the node may not get the one CPU that it offers
	for _, name := range []string{"service-a", "service-b"} {
		c.createService(name, "allocate 150, load 150", "{cpu: 300m, memory: 300Mi}")
	}
	time.Sleep(defaultWarmUp * 9 / 4) // the service that warms up last may need a second increase
	c.awaitReclaimable(api.ResourceReclaimableCPU, "1m")
	jobs := 0
	countCompleted := func(batch bool) float64 {
		jobs++
		name := fmt.Sprint("work", jobs)
		c.createJob(name, batch, 12, "burn 200ms", "{cpu: 100m, memory: 32Mi}")
		time.Sleep(phase)
		completed := c.readJobStatus(name).Succeeded
		n, err := get[corev1.Node](b.Context(), c.system, api.Node.Key("", nodeName))
		c.must(err)
		b.Logf("batch tier %v: %d pods completed, %s CPU reclaimable", batch, completed, new(n.Status.Allocatable[api.ResourceReclaimableCPU]))
		c.must(c.system.Delete(b.Context(), api.Job.Key("default", name), ""))
		c.eventually("the Job's pods have ended", func() (err error) {
			for _, p := range c.listPods(name + "-") {
				if !podstate.Ended(p) {
					_ = c.system.Delete(b.Context(), api.Pod.Key("default", p.Name), "") // it may be gone
					err = fmt.Errorf("pod %s is left", p.Name)
				}
			}
			return err
		})
		return float64(completed)
	}
	var plain, batch float64
	for b.Loop() {
		// This order cancels a steady drift of the machine's load.
		plain += countCompleted(false)
		batch += countCompleted(true) + countCompleted(true)
		plain += countCompleted(false)
	}
	evictions := 2
	for _, p := range c.listPods("service-") {
		if p.Status.Phase == corev1.PodRunning && p.DeletionTimestamp == nil && p.Status.ContainerStatuses[0].RestartCount == 0 {
			evictions--
		}
	}
	b.ReportMetric(plain, "plain-pods")
	b.ReportMetric(batch, "batch-pods")
	b.ReportMetric(batch/plain, "batch/plain")
	b.ReportMetric(float64(evictions), "service-evictions")
}
