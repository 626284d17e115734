package nodeagent

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
)

func TestComputeReservedMemory(t *testing.T) {
	for _, c := range []struct{ option, capacity, want int64 }{ // in MiB
		{0, 512, 128}, {0, 4096, 512}, {0, 8192, 819}, {0, 65536, 2048}, {-1, 4096, 0}, {3000, 4096, 3000},
	} {
		if got, err := computeReservedMemory(c.option<<20, c.capacity<<20); err != nil || got != c.want<<20 {
			t.Errorf("%+v: got %d, %v", c, got>>20, err)
		}
	}

	if _, err := computeReservedMemory(1<<30, 1<<30); err == nil {
		t.Error("all memory was reserved")
	}
}

func TestReservedMemoryIsEnforced(t *testing.T) {
	testenv.RequireSuite(t, "system")
	c := newContainerdCluster(t)
	c.stop()
	host, err := inspect()
	c.must(err)
	c.reservedMemory = host.memory - 64<<20
	c.start(c.client())

	// The first is within the kernel's limit, and the second is not.
	c.awaitStatus(c.launch("large", "containers: [{name: app, args: [do, allocate 100, wait]}]"), "Reason:Evicted")
	c.awaitStatus(c.launch("hog", `
restartPolicy: Never
containers: [{name: app, args: [do, allocate 400], resources: {requests: {memory: 1Mi}}}]`), "Phase:Failed", "ExitCode:137")

	n, err := get[corev1.Node](t.Context(), c.system, api.Node.Key("", nodeName))
	c.must(err)
	if n.Status.Allocatable.Memory().Value() != 64<<20 || n.Status.Capacity.Memory().Value() != host.memory {
		t.Errorf("%v of %v are allocatable, want 64Mi", n.Status.Allocatable.Memory(), n.Status.Capacity.Memory())
	}
}
