package systemtest

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/testenv"
)

func (l *lab) expectFailure(want, command string) {
	l.t.Helper()
	if out, err := l.try(machine{}, strings.Fields(command)...); err == nil || !strings.Contains(out, want) {
		l.t.Fatalf("%s: want a failure with %q, got %v\n%s", command, want, err, out)
	}
}

// mountSmallDisk limits a directory of the lab to 4 MiB.
func (l *lab) mountSmallDisk(name string) {
	dir := filepath.Join(l.dir, name)
	must(l.t, os.MkdirAll(dir, 0o700))
	must(l.t, unix.Mount("tmpfs", dir, "tmpfs", 0, "size=4m"))
	l.t.Cleanup(func() { must(l.t, unix.Unmount(dir, unix.MNT_DETACH)) })
}

// startLedger starts the pod app-0, which writes to two volumes without end.
func (c *labCluster) startLedger() {
	c.runOnPath("testdata/nodes/ledger", "writ", "image", "build", "-t=ledger:1")
	c.runOnPath("testdata/nodes/ledger.yaml", "kubectl", "create", "-f")
	c.run("kubectl rollout status --timeout=3m statefulset app")
}

// findLedgerDir returns the directory on node n1 that app-0 mounts at /a.
func (c *labCluster) findLedgerDir() string {
	return filepath.Join(c.dir, "n1/persistent-volumes", c.run("kubectl get pvc a-app-0 -o jsonpath={.spec.volumeName}"))
}

func TestContainerdVolumeFaults(t *testing.T) {
	testenv.RequireSuite(t, "system")
	if !enterContainerdLab(t) {
		return
	}
	c := newLabCluster(t)
	server := c.startServer(labAddress)
	c.joinNodes("n1")
	c.startLedger()
	c.run("kubectl exec app-0 -- ledger fill 8")
	c.run("writ key new key")
	c.run("writ backup good --volumes --key-file key")

	c.mountSmallDisk("n2/persistent-volumes")
	c.mountSmallDisk("small")
	c.joinNodes("n2")
	c.expectFailure("no space left on device; free space there", "writ backup small/ --volumes --key-file key")
	c.expectFailure("free disk space there, or choose another node", "writ restore good --key-file key --claim default/a-app-0 --as copy --node n2")
	c.expectFailure("free disk space there, or choose another node", "writ drain n1 --move-volumes-to n2")
	c.await(`^$`, "find small n2/persistent-volumes -mindepth 1")

	dir := c.findLedgerDir()
	c.run("truncate -s 60G " + filepath.Join(dir, "sparse"))

	// A cancelled move ends its copy, which keeps the pod from starting.
	c.joinNodes("n3")
	c.run("tc qdisc add dev n3 root tbf rate 50mbit burst 64k latency 50ms")
	c.start("cancelled", machine{}, "writ", "drain", "n1", "--move-volumes-to=n3")
	c.await("sparse", "ls n3/persistent-volumes/.receiving")
	c.run("kubectl annotate pv --all writ.dev/move-to-")
	c.await("error: ", "cat cancelled.log")
	c.run("writ uncordon n1")
	c.await("fill=8", "kubectl exec app-0 -- ledger show")
	c.await(`^$`, "ls -A n3/persistent-volumes")
	c.run("tc qdisc delete dev n3 root")

	// A move outlives the command and the server that began it.
	drain := c.start("drain", machine{}, "writ", "drain", "n1", "--move-volumes-to=n3")
	c.await("sparse", "ls n3/persistent-volumes/.receiving")
	stopProcess(drain, syscall.SIGKILL)
	stopProcess(server, syscall.SIGKILL)
	must(t, os.Remove(filepath.Join(dir, "sparse")))
	c.startServer(labAddress)
	c.await("^n3$", "kubectl get pod app-0 -o jsonpath={.spec.nodeName}")
	c.await("fill=8", "kubectl exec app-0 -- ledger show")
	c.await(`^$`, "ls -A n1/persistent-volumes")
}
