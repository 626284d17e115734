package systemtest

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/registry"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestPowerFaults cuts the power under servers and a node; see README.md.
func TestPowerFaults(t *testing.T) {
	testenv.RequireSuite(t, "faults")
	testenv.RequireProgram(t, "mkfs.ext4")
	if unix.Access("/dev/loop-control", unix.W_OK) != nil || !testenv.IsRoot() {
		testenv.SkipOrFail(t, "power cuts need root and loop devices", "run the tests as root, outside a container")
	}
	if !harness.EnterIsolatedNetwork(t) {
		return
	}
	l := newLab(t, t.TempDir())
	t.Run("first-start", func(t *testing.T) { cutFirstStarts(newPowerCluster(t, l, 1)) })
	t.Run("one-server", func(t *testing.T) { cutOneServer(newPowerCluster(t, l, 1)) })
	t.Run("three-servers", func(t *testing.T) { cutThreeServers(newPowerCluster(t, l, 3)) })
	t.Run("node", func(t *testing.T) { cutPullingNode(newFaultCluster(t, l, 1)) })
}

// loopDisk is ext4 on a loop device. The kernel detaches the device with its last
// mount, at the latest when the test's mount namespace ends.
type loopDisk struct {
	t          *testing.T
	image, dir string
}

func newLoopDisk(t *testing.T, dir string) loopDisk {
	d := loopDisk{t, filepath.Join(t.TempDir(), "disk"), dir}
	d.run("mkfs.ext4", "-q", "-E", "lazy_journal_init=1", d.image, "2G")
	d.mount()
	t.Cleanup(d.unmount)
	return d
}

func (d loopDisk) run(name string, args ...string) {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		d.t.Fatalf("%s: %v\n%s", name, err, out)
	}
}

// mount turns off ext4's protection of programs that rename without a sync.
func (d loopDisk) mount() { d.run("mount", "-o", "loop,noauto_da_alloc,noinit_itable", d.image, d.dir) }

// unmount waits for the device to go, because processes that are ending may hold it.
func (d loopDisk) unmount() {
	must(d.t, unix.Unmount(d.dir, unix.MNT_DETACH))
	for start := time.Now(); d.isAttached(); time.Sleep(10 * time.Millisecond) {
		if time.Since(start) > faultPatience {
			d.t.Fatalf("the loop device of %s is still in use", d.image)
		}
	}
}

func (d loopDisk) isAttached() bool {
	return slices.ContainsFunc(listMatches("/sys/block/loop*/loop/backing_file"), func(path string) bool {
		name, _ := os.ReadFile(path)
		return strings.TrimSpace(string(name)) == d.image
	})
}

// powerCut is what a disk keeps of the changes that were not synced.
type powerCut int

const (
	keepNothing powerCut = iota
	// keepNames commits the journal first, as any program's sync does. New files
	// then survive without their content.
	keepNames
)

func (d loopDisk) cutPower(cut powerCut) {
	const shutdown, noLogFlush = 0x8004587D, 2 // EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH
	f, err := os.Open(d.dir)
	must(d.t, err)
	defer f.Close()
	if cut == keepNames {
		must(d.t, errors.Join(f.Chmod(0o700), f.Sync()))
	}
	must(d.t, unix.IoctlSetPointerInt(int(f.Fd()), shutdown, noLogFlush))
}

func (d loopDisk) remount() {
	d.unmount()
	d.mount()
}

func listMatches(pattern string) []string {
	names, _ := filepath.Glob(pattern) // fails only for a malformed pattern
	return names
}

// awaitFiles is await with a pause short enough to interrupt a sequence of writes.
func (c *faultCluster) awaitFiles(pattern string, done func(names []string) bool) {
	c.t.Helper()
	c.await(pattern, func() bool {
		for start := time.Now(); time.Since(start) < time.Second; {
			if done(listMatches(pattern)) {
				return true
			}
			_ = unix.Nanosleep(&unix.Timespec{Nsec: 20_000}, nil)
		}
		return false
	})
}

func isNotEmpty(names []string) bool { return len(names) > 0 }

// powerCluster has a disk under each server.
type powerCluster struct {
	*faultCluster
	disks []loopDisk
}

func newPowerCluster(t *testing.T, l *lab, size int) powerCluster {
	c := powerCluster{faultCluster: newFaultCluster(t, l, size)}
	for _, s := range c.servers {
		c.disks = append(c.disks, newLoopDisk(t, s.data))
	}
	return c
}

// cutPower leaves the servers down. They are killed first, so that none sees an I/O error.
func (c powerCluster) cutPower(cut powerCut, servers ...*faultServer) {
	running := slices.DeleteFunc(slices.Clone(servers), func(s *faultServer) bool { return s.process == nil })
	c.signalServers(syscall.SIGKILL, running...)
	for _, s := range servers {
		c.disks[s.index].cutPower(cut)
	}
	for _, s := range running {
		c.awaitExit(s)
	}
	for _, s := range servers {
		c.disks[s.index].remount()
	}
}

func (c powerCluster) cyclePower(cut powerCut, servers ...*faultServer) {
	c.cutPower(cut, servers...)
	c.startServers(servers...)
	c.awaitWrites(len(c.servers))
}

// cutSnapshot runs begin, and cuts the power as soon as a server starts a snapshot.
func (c powerCluster) cutSnapshot(cut powerCut, s *faultServer, begin func()) {
	pattern := filepath.Join(s.data, "raft", "snapshots", "*-*")
	before := listMatches(pattern)
	begin()
	c.awaitFiles(pattern, func(names []string) bool { return !slices.Equal(names, before) })
	c.cyclePower(cut, s)
}

// cutRotation cuts the power after a key rotation, and during the re-encryption.
func (c powerCluster) cutRotation(cut powerCut, s *faultServer) (key string) {
	file := filepath.Join(s.data, "encryption.key")
	key = strings.TrimSpace(c.runWrit("key", "rotate", file))
	c.cutPower(cut, s)
	if keys := c.runWrit("key", "list", file); !strings.HasPrefix(keys, key) {
		c.t.Fatalf("the new key %s is lost:\n%s", key, keys)
	}
	c.cutSnapshot(cut, s, func() { c.startServers(s) })
	return key
}

func (c *faultCluster) runWrit(args ...string) string {
	c.t.Helper()
	out, err := c.lab.try(machine{}, append([]string{"writ"}, args...)...)
	if err != nil {
		c.t.Fatalf("writ %s: %v\n%s", args, err, out)
	}
	return out
}

func (c *faultCluster) awaitServing(s *faultServer) {
	c.t.Helper()
	c.await("the server", func() bool {
		if s.hasExited() {
			c.t.Log(c.readLog(s))
		}
		return strings.Contains(c.readLog(s), "export KUBECONFIG")
	})
}

// cutFirstStarts interrupts a first start at each file in turn. The next start must
// need no repair.
func cutFirstStarts(c powerCluster) {
	s := c.servers[0]
	c.t.Cleanup(func() {
		if s.process != nil {
			_ = s.process.Process.Kill()
			<-s.exited
		}
	})
	for i, name := range []string{"encryption.key", "raft/member", "raft/wal/*.wal", "raft/sealed", "pki/ca.key", "pki/server.key", "admin.kubeconfig"} {
		c.t.Logf("power cut at %s", name)
		s.data = filepath.Join(c.disks[0].dir, fmt.Sprint(i), "data")
		c.startServers(s)
		c.awaitFiles(filepath.Join(s.data, name), isNotEmpty)
		c.cutPower(keepNames, s)
		c.startServers(s)
		c.awaitServing(s)
		c.runWrit("get", "namespaces", "--kubeconfig", filepath.Join(s.data, "admin.kubeconfig"))
		c.stopServers(syscall.SIGKILL, s)
	}
}

func cutOneServer(c powerCluster) {
	s := c.servers[0]
	c.formCluster()
	c.runRound(1, func() {
		for _, cut := range []powerCut{keepNothing, keepNames} {
			c.cyclePower(cut, s)
			c.cutSnapshot(cut, s, func() {})
		}
	})
	c.runRound(2, func() {
		c.cutRotation(keepNames, s)
		key := c.cutRotation(keepNothing, s)
		c.await("the re-encryption", func() bool {
			sealed, _ := os.ReadFile(filepath.Join(s.data, "raft", "sealed"))
			return strings.TrimSpace(string(sealed)) == key
		})
		c.runWrit("key", "prune", filepath.Join(s.data, "encryption.key"), "--data", s.data)
		c.cyclePower(keepNothing, s)
	})

	const path = "/api/v1/namespaces/default/configmaps"
	c.call(s, "POST", path, `{"metadata":{"name":"saved"}}`)
	backup := filepath.Join(s.data, "backup")
	c.runWrit("backup", backup, "--kubeconfig", filepath.Join(s.data, "admin.kubeconfig"))
	c.cutPower(keepNothing, s)
	s.data = filepath.Join(s.data, "restored")
	c.runWrit("restore", backup, "--data", s.data)
	c.cutPower(keepNothing, s)
	c.startServers(s)
	c.call(s, "GET", path+"/saved", "")
}

func cutThreeServers(c powerCluster) {
	c.formCluster()
	for _, cut := range []powerCut{keepNothing, keepNames} {
		c.runRound(uint64(cut), func() {
			c.cyclePower(cut, c.servers...)
			c.cyclePower(cut, c.findLeader())
			// The follower needs a snapshot from the leader, and loses power as it arrives.
			leader := c.findLeader()
			follower := c.servers[(leader.index+1)%len(c.servers)]
			c.cutPower(cut, follower)
			c.compactLog(leader)
			c.cutSnapshot(cut, follower, func() { c.startServers(follower) })
			c.cutRotation(cut, c.findLeader())
			c.cyclePower(cut, c.servers...)
		})
	}
}

// stallingWriter sends the first bytes of a large response, and then nothing.
type stallingWriter struct {
	http.ResponseWriter
	left  int
	stall func()
}

func (w *stallingWriter) Write(b []byte) (int, error) {
	if w.left -= len(b); w.left < 0 {
		w.stall()
		return 0, io.ErrClosedPipe
	}
	return w.ResponseWriter.Write(b)
}

// startStallingRegistry serves images on the lab's network. The first download of
// a large blob stops partway, and sets stalled.
func startStallingRegistry(t *testing.T, stalled *atomic.Bool) *http.Server {
	listener, err := net.Listen("tcp", labAddress+":5000")
	must(t, err)
	images := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !stalled.Load() {
			w = &stallingWriter{w, 256 << 10, func() { stalled.Store(true); <-r.Context().Done() }}
		}
		images.ServeHTTP(w, r)
	})}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	return server
}

// cutPullingNode cuts the power while a node downloads an image, while it unpacks
// it, and just after. The node must then run the image without the registry, and
// never needs to join again.
func cutPullingNode(c *faultCluster) {
	const ref, pods = labAddress + ":5000/stream:1", "/api/v1/namespaces/default/pods"
	t, server := c.t, c.servers[0]
	var stalled atomic.Bool
	images := startStallingRegistry(t, &stalled)
	c.lab.runOnPath("testdata/nodes/stream", "writ", "image", "build", "-t="+ref)
	c.runWrit("image", "push", ref)
	c.formCluster()
	createPod := func(name string) {
		c.call(server, "POST", pods, fmt.Sprintf(`{"metadata":{"name":%q},"spec":{"containers":[
			{"name":"c","image":%q,"readinessProbe":{"tcpSocket":{"port":8080},"periodSeconds":1}}]}}`, name, ref))
	}

	disk, node := newLoopDisk(t, t.TempDir()), c.lab.addMachine("node")
	store := filepath.Join(disk.dir, "images")
	command := []string{"setpriv", "--pdeathsig=KILL", "writ", "agent", "--name=node", "--dns=" + labAddress, "--dir=" + filepath.Join(disk.dir, "agent"), "--images=" + store}
	nodeLab := *c.lab
	nodeLab.t = t // so that agents end before the disk is unmounted
	agent := nodeLab.start("node", node, append(command, "--kubeconfig="+filepath.Join(server.data, "node.kubeconfig"))...)
	cyclePower := func(cut powerCut) {
		must(t, agent.Process.Kill())
		disk.cutPower(cut)
		_ = agent.Wait()
		disk.remount()
		for _, blob := range listMatches(filepath.Join(store, "blobs", "sha256", "[0-9a-f]*")) {
			if data, err := os.ReadFile(blob); err != nil || fmt.Sprintf("%x", sha256.Sum256(data)) != filepath.Base(blob) {
				t.Fatalf("the blob %s is damaged (error: %v)", blob, err)
			}
		}
		agent = nodeLab.start("node", node, command...)
	}

	createPod("first")
	c.await("the download", stalled.Load)
	cyclePower(keepNothing)
	trees := filepath.Join(store, "rootfs", "*")
	c.awaitFiles(filepath.Join(store, "tmp", "*", "root", "*"), func(names []string) bool { return len(names)+len(listMatches(trees)) > 0 })
	must(t, images.Close())
	cyclePower(keepNames)
	c.awaitFiles(trees, isNotEmpty)
	cyclePower(keepNames)
	createPod("second")
	c.await("a ready pod", func() bool {
		pod := string(c.call(server, "GET", pods+"/second", ""))
		if strings.Contains(pod, `"exitCode"`) || strings.Contains(pod, "ContainerError") {
			t.Fatalf("the image does not run: %s", pod)
		}
		return strings.Contains(pod, `"ready":true`)
	})
}
