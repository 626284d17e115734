//go:build linux

package nodeagent

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
)

func TestEvictionOrder(t *testing.T) {
	candidate := func(priority int32, policy corev1.RestartPolicy, used, requested int64) evictionCandidate {
		p := app("p")
		p.Spec.Priority, p.Spec.RestartPolicy = &priority, policy
		p.Spec.Containers[0].Resources.Requests = corev1.ResourceList{corev1.ResourceMemory: *resource.NewQuantity(requested, resource.BinarySI)}
		return evictionCandidate{p, used, requested}
	}
	order := []evictionCandidate{
		candidate(-1, "Always", 1, 9), candidate(0, "OnFailure", 1, 9), candidate(0, "Always", 1, 0),
		candidate(0, "Always", 20, 9), candidate(0, "Always", 80, 90), candidate(1, "Never", 99, 0),
	}
	for i := range order[1:] {
		if compareCandidates(order[i], order[i+1]) >= 0 {
			t.Errorf("candidate %d does not come before the next", i)
		}
	}
}

func (c *cluster) awaitPressure(want corev1.NodeConditionType) {
	c.eventually(string(want), func() error {
		n, err := get[corev1.Node](c.t.Context(), c.system, api.Node.Key("", nodeName))
		if err != nil {
			return err
		}
		return containsAll(n.Status.String(), []string{"Type:" + string(want) + ",Status:True"})
	})
	c.awaitStatus(c.launch("late", `containers: [{name: app, args: [do, wait]}]`), "Phase:Pending", string(want))
}

func TestContainerdMemoryEviction(t *testing.T) {
	testenv.RequireSuite(t, "system")
	c := newContainerdCluster(t)
	c.daemon.LimitMemory(300 << 20)
	batch := c.launch("batch", "restartPolicy: Never\ncontainers: [{name: app, args: [do, allocate 100, wait]}]")
	c.awaitLog(batch, "waiting")
	web := c.launch("web", `containers: [{name: app, args: [do, allocate 130, wait], resources: {requests: {memory: 10Mi}}}]`)
	c.awaitStatus(batch, "Phase:Failed", "Evicted", "low on memory")
	c.awaitPressure(corev1.NodeMemoryPressure)
	c.awaitStatus(web, "Type:Ready,Status:True", "RestartCount:0")
}

func TestContainerdDiskEviction(t *testing.T) {
	testenv.RequireSuite(t, "system")
	c := newContainerdCluster(t)
	c.stop()
	c.must(unix.Mount("tmpfs", filepath.Join(c.dir, "agent"), "tmpfs", 0, "size=50m"))
	c.start(c.client())
	const spec = `
volumes: [{name: v, emptyDir: {}}]
containers: [{name: app, args: [do, wait], volumeMounts: [{name: v, mountPath: /v}]}]`
	small, large := c.launch("small", "restartPolicy: Never"+spec), c.launch("large", spec)
	c.awaitLog(small, "waiting")
	c.awaitLog(large, "waiting")
	file := c.podFile(large, "volumes/v/data")
	c.must(os.WriteFile(file, make([]byte, 49<<20), 0o600))
	c.awaitStatus(large, "Phase:Failed", "Evicted", "low on ephemeral-storage", corev1.PodReasonTerminationByKubelet)
	c.awaitPressure(corev1.NodeDiskPressure)
	c.awaitStatus(small, "Type:Ready,Status:True")
	c.eventually("space is freed", func() error { return os.WriteFile(c.podFile(small, "volumes/v/data"), make([]byte, 8<<20), 0o600) })
}
