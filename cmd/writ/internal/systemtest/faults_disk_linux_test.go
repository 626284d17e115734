package systemtest

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestDiskFaults fills and corrupts the disks of a leader and a follower under
// load, and follows the remedies that they print.
func TestDiskFaults(t *testing.T) {
	testenv.RequireSuite(t, "faults")
	if !harness.EnterIsolatedNetwork(t) {
		return
	}
	c := newFaultCluster(t, newLab(t, t.TempDir()), 3)
	for _, s := range c.servers {
		must(t, syscall.Mount("tmpfs", s.data, "tmpfs", 0, "size=256m,mode=0700"))
		t.Cleanup(func() { must(t, syscall.Unmount(s.data, syscall.MNT_DETACH)) })
	}
	c.formCluster()
	c.snapshotKiB = 1 << 20 // damage to a log that a snapshot covers would be harmless
	c.stopServers(syscall.SIGTERM, c.servers...)
	c.startServers(c.servers...)
	for offset := range 2 {
		pick := func() *faultServer { return c.servers[(c.findLeader().index+offset)%len(c.servers)] }
		c.runRound(1, func() { c.fillDisk(pick()) })
		c.runRound(2, func() { c.corruptFiles(pick(), "wal/*.wal") })
		c.runRound(3, func() { c.corruptFiles(pick(), "snapshots/*/state.bin") })
	}
	c.stopServers(syscall.SIGTERM, c.servers...)
}

// expectFailure waits until a server has exited with a message and the others work.
func (c *faultCluster) expectFailure(s *faultServer, parts ...string) {
	code, log := c.awaitExit(s), strings.TrimSpace(c.readLog(s))
	message := log[strings.LastIndex(log, "\n")+1:]
	c.t.Logf("server %d: %s", s.index, message)
	for _, part := range append(parts, s.data) {
		if code != 1 || !strings.Contains(message, part) {
			c.t.Fatalf("got exit status %d, want 1 and a message with %q", code, part)
		}
	}
	c.awaitWrites(len(c.servers) - 1)
}

func (c *faultCluster) fillDisk(s *faultServer) {
	filler, err := os.Create(filepath.Join(s.data, "filler"))
	for block := make([]byte, 1<<20); err == nil; {
		_, err = filler.Write(block)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		c.t.Fatal(err)
	}
	c.expectFailure(s, "free some space")
	c.startServers(s)
	c.expectFailure(s, "space")
	must(c.t, errors.Join(filler.Close(), os.Remove(filler.Name())))
	c.startServers(s)
}

// corruptFiles overwrites what in a log segment is the first frame's header.
func (c *faultCluster) corruptFiles(s *faultServer, pattern string) {
	c.stopServers(syscall.SIGKILL, s)
	files, err := filepath.Glob(filepath.Join(s.data, "raft", pattern))
	must(c.t, err)
	for _, name := range files {
		f, err := os.OpenFile(name, os.O_WRONLY, 0)
		must(c.t, err)
		_, err = f.WriteAt([]byte("garbage!"), 32)
		must(c.t, errors.Join(err, f.Close()))
	}
	for range 2 { // the first attempt must not hide the damage
		c.startServers(s)
		c.expectFailure(s, "is corrupt", "writ server remove")
	}
	c.replaceServer(s)
}
