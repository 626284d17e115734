package systemtest

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
)

// labAddress is the test's own address on the lab's network.
const labAddress = "172.31.0.1"

// lab is a bridge with machines, each a network namespace. Create it only after
// harness.EnterIsolatedNetwork.
type lab struct {
	t   testing.TB
	dir string
	// env is the environment of every command.
	env      []string
	bridge   netlink.Link
	machines int
}

type machine struct {
	name, address string
	// namespace is a path for nsenter; empty is the test's own network.
	namespace string
	// port is the bridge's end of the machine's link.
	port netlink.Link
}

func newLab(t testing.TB, dir string) *lab {
	l := &lab{t: t, dir: dir, bridge: &netlink.Bridge{Name: "lab", HardwareAddr: net.HardwareAddr{2, 0, 0, 0, 0, 1}}}
	_, modules, cache := harness.ReadGoEnv()
	l.env = append(os.Environ(), "HOME="+dir, "XDG_STATE_HOME=", "XDG_CACHE_HOME=", "XDG_DATA_HOME=", "PATH="+harness.BinDir+":"+os.Getenv("PATH"),
		"GOMODCACHE="+modules, "GOCACHE="+cache, "GOFLAGS=-buildvcs=false", "WRIT_REGISTRY_MIRRORS=*="+labAddress+":5000")
	must(t, netlink.LinkAdd(l.bridge))
	l.configureLink(&netlink.Handle{}, "lab", labAddress)
	return l
}

func (l *lab) configureLink(h *netlink.Handle, name, address string) {
	link := &netlink.Device{Name: name}
	must(l.t, h.AddrAdd(link, &netlink.Addr{IPNet: &net.IPNet{IP: net.ParseIP(address), Mask: net.CIDRMask(24, 32)}}))
	must(l.t, h.LinkSetUp(link))
	must(l.t, h.LinkSetUp(&netlink.Device{Name: "lo"}))
}

// addMachine creates a machine whose default route leads to the test.
func (l *lab) addMachine(name string) machine {
	l.machines++
	holder := exec.Command("cat")
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	input, err := holder.StdinPipe()
	must(l.t, err)
	must(l.t, holder.Start())
	l.t.Cleanup(func() { input.Close(); _ = holder.Wait() })
	m := machine{
		name: name, address: fmt.Sprint("172.31.0.", 10+l.machines), namespace: fmt.Sprintf("/proc/%d/ns/net", holder.Process.Pid),
		port: &netlink.Veth{Name: name, PeerName: "eth0", PeerNamespace: netlink.NsPid(holder.Process.Pid)},
	}
	must(l.t, netlink.LinkAdd(m.port))
	must(l.t, netlink.LinkSetUp(m.port))
	l.connect(m)
	namespace, err := netns.GetFromPath(m.namespace)
	must(l.t, err)
	defer namespace.Close()
	inside, err := netlink.NewHandleAt(namespace, syscall.NETLINK_ROUTE)
	must(l.t, err)
	defer inside.Close()
	l.configureLink(inside, "eth0", m.address)
	must(l.t, inside.RouteAdd(&netlink.Route{Gw: net.ParseIP(labAddress)}))
	return m
}

// disconnect drops all of a machine's packets, without telling it, until connect.
func (l *lab) disconnect(m machine) { must(l.t, netlink.LinkSetMaster(m.port, l.addBlackHole(m))) }

func (l *lab) connect(m machine) { must(l.t, netlink.LinkSetMaster(m.port, l.bridge)) }

// addBlackHole returns a bridge that is down. A port without a bridge would still
// deliver to the test.
func (l *lab) addBlackHole(m machine) netlink.Link {
	hole := &netlink.Bridge{Name: "void-" + m.name}
	if err := netlink.LinkAdd(hole); !os.IsExist(err) {
		must(l.t, err)
	}
	return hole
}

func (l *lab) newCommand(ctx context.Context, on machine, args []string) *exec.Cmd {
	wrapper := []string{"env"}
	if on.namespace != "" {
		wrapper = []string{"nsenter", "--net=" + on.namespace}
	}
	cmd := exec.CommandContext(ctx, wrapper[0], append(wrapper[1:], args...)...)
	cmd.Dir, cmd.Env = l.dir, l.env
	return cmd
}

// try runs a command and returns its output and errors.
func (l *lab) try(on machine, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(l.t.Context(), 8*time.Minute)
	defer cancel()
	out, err := l.newCommand(ctx, on, args).CombinedOutput()
	return string(out), err
}

// run runs a command that must succeed. Its arguments are separated by spaces.
func (l *lab) run(command string) string {
	l.t.Helper()
	out, err := l.try(machine{}, strings.Fields(command)...)
	if err != nil {
		l.t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return out
}

// await repeats a command until its output matches, and returns the last group.
func (l *lab) await(pattern, command string) string {
	l.t.Helper()
	re := regexp.MustCompile(pattern)
	for start := time.Now(); ; time.Sleep(300 * time.Millisecond) {
		out, err := l.try(machine{}, strings.Fields(command)...)
		if m := re.FindStringSubmatch(out); m != nil {
			return m[len(m)-1]
		}
		if time.Since(start) > 3*time.Minute {
			l.t.Fatalf("%s: no match for %q: %v\n%s", command, pattern, err, out)
		}
	}
}

// start runs a command in the background until the test ends. Its output is
// appended to NAME.log, whose end a failed test prints.
func (l *lab) start(name string, on machine, args ...string) *exec.Cmd {
	path := filepath.Join(l.dir, name+".log")
	if _, err := os.Stat(path); err != nil {
		l.t.Cleanup(func() {
			if text, _ := os.ReadFile(path); l.t.Failed() {
				l.t.Logf("%s:\n%s", name, text[max(0, len(text)-3000):])
			}
		})
	}
	log, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must(l.t, err)
	defer log.Close()
	cmd := l.newCommand(context.Background(), on, args)
	cmd.Stdout, cmd.Stderr = log, log
	must(l.t, cmd.Start())
	l.t.Cleanup(func() { stopProcess(cmd, syscall.SIGKILL) })
	return cmd
}

// stopProcess signals a process, unless it has been stopped, and waits for it.
func stopProcess(cmd *exec.Cmd, signal syscall.Signal) {
	_ = cmd.Process.Signal(signal)
	_ = cmd.Wait()
}
