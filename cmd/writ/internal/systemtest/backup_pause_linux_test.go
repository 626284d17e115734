package systemtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/testenv"
)

// awaitWrites waits until a file grows within an interval, or until it does not.
func (l *lab) awaitWrites(file string, want bool, interval time.Duration) {
	l.t.Helper()
	for start := time.Now(); l.isGrowing(file, interval) != want; {
		if time.Since(start) > time.Minute {
			l.t.Fatalf("the pod writes: %t, want %t", !want, want)
		}
	}
}

func (l *lab) isGrowing(file string, interval time.Duration) bool {
	before := l.run("stat -c %s " + file)
	time.Sleep(interval)
	return l.run("stat -c %s "+file) != before
}

func TestContainerdBackupPause(t *testing.T) {
	testenv.RequireSuite(t, "system")
	if !enterContainerdLab(t) {
		return
	}
	c := newLabCluster(t)
	disk := filepath.Join(c.dir, "n1/persistent-volumes")
	must(t, os.MkdirAll(disk, 0o700))
	must(t, unix.Mount("tmpfs", disk, "tmpfs", 0, "size=1g"))
	t.Cleanup(func() { must(t, unix.Unmount(disk, unix.MNT_DETACH)) })

	c.startServer(labAddress)
	c.joinNodes("n1")
	c.startLedger()
	c.run("kubectl exec app-0 -- ledger fill 100")
	c.run("writ key new key")
	const container = "kubectl get pod app-0 -o jsonpath={..containerID}{..restartCount}"
	before := c.run(container)
	log := filepath.Join(c.findLedgerDir(), "log")

	// The throttled link leaves the time to stop the client in the middle of the volume.
	startStalledBackup := func(name string) *exec.Cmd {
		c.run("tc qdisc add dev lo root tbf rate 50mbit burst 256k latency 50ms")
		c.run("mkdir " + name)
		backup := c.start(name, machine{}, "writ", "backup", name+"/", "--volumes", "--key-file=key")
		c.await(".+", "find "+name+" -type f -size +2M")
		must(t, backup.Process.Signal(syscall.SIGSTOP))
		c.run("tc qdisc delete dev lo root")
		return backup
	}
	awaitSpool := func(pattern string) {
		c.await(pattern, fmt.Sprintf("find /proc/%d/fd -lname %s/#*", c.agents["n1"].Process.Pid, disk))
	}

	// The app runs while the client stalls, and the spool ends with the client.
	backup := startStalledBackup("stalled")
	time.Sleep(time.Second)
	if !c.isGrowing(log, 2*time.Second) {
		t.Fatal("the app is paused while the backup waits for its destination")
	}
	awaitSpool(".+")
	stopProcess(backup, syscall.SIGKILL)
	awaitSpool("^$")

	// Without room, the pause is announced and reported, and ends with the client.
	c.await("^$", "mount -o remount,size=200m "+disk) // fails until the spool's space is free
	backup = startStalledBackup("full")
	c.await(`warning: claim default/[ab]-app-0, claim .*node n1 has no room for a local copy \(it needs \d+ MiB, and \d+ MiB are free\)`, "cat full.log")
	c.awaitWrites(log, false, time.Second)
	c.await(`a-app-0: a backup has been pausing its pods for \d+s, because node n1 has no room`, "writ status")
	stopProcess(backup, syscall.SIGKILL)
	c.awaitWrites(log, true, 50*time.Millisecond)
	c.await(`a-app-0: its last backup paused its pods for \d+s`, "writ status")

	// The pause also ends with the restart of a killed agent.
	backup = startStalledBackup("killed")
	c.awaitWrites(log, false, time.Second)
	stopProcess(c.agents["n1"], syscall.SIGKILL)
	c.startAgent("n1")
	must(t, backup.Process.Signal(syscall.SIGCONT))
	c.await("incomplete:\n.*interrupted", "cat killed.log")
	c.awaitWrites(log, true, 50*time.Millisecond)

	c.await("fill=100", "kubectl exec app-0 -- ledger show")
	if after := c.run(container); after != before {
		t.Errorf("the container changed from %s to %s", before, after)
	}
}
