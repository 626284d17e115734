package systemtest

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netns"
	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

const (
	observedRate       = 500
	observedRemotePods = 3000
)

// BenchmarkObserver runs 'writ observer run' on a bridge between two pods, with a real
// API server that also has 3,000 pods of other nodes. It reports the process's share of
// a core and its peak private memory at 500 connections a second, under bulk TCP and
// UDP, and under a flood of new flows.
func BenchmarkObserver(b *testing.B) {
	bin := testenv.RequireInstalled(b, "control-plane")
	if !harness.EnterIsolatedNetwork(b) {
		return
	}

	o := startObservedLab(b, bin)

	// In a longer run the client would slow down, searching for ports not in TIME_WAIT.
	const duration = 20 * time.Second
	connections := observedRate * int(duration.Seconds())
	o.measureLoad("connections", func() { o.openConnections(connections) })

	// Counts alone wait for the heartbeat. A new record has them written at once.
	o.runOn(o.client, func() { _, _ = net.Dial("tcp", o.server.address+":81") })
	o.await("^81$", "kubectl get observation node -o jsonpath={.outgoing[1].port}")
	if got := o.run("kubectl get observation node -o jsonpath={.outgoing[0].answered}"); got != strconv.Itoa(connections) {
		b.Errorf("recorded %s of %d connections", got, connections)
	}

	o.measureLoad("bulk-tcp", func() { o.sendBulk("tcp", 64<<10) })
	o.measureLoad("bulk-udp", func() { o.sendBulk("udp", 1400) })

	o.measureLoad("flood", o.sendFlood)
	for _, name := range []string{"droppedRecords", "droppedPackets"} {
		count, err := strconv.ParseFloat(o.await(`^(\d+)$`, "kubectl get observation node -o jsonpath={.coverage."+name+"}"), 64)
		must(b, err)
		b.ReportMetric(count, name)
	}
}

// observedLab is a lab whose two machines are pods of an observed node.
type observedLab struct {
	*lab
	b              *testing.B
	client, server machine
	pid            string
}

func startObservedLab(b *testing.B, bin string) *observedLab {
	o := &observedLab{lab: newLab(b, b.TempDir()), b: b}
	o.client = o.addMachine("client")
	o.server = o.addMachine("server")
	o.startSinks()

	kubeconfig := harness.StartAPIServer(b, bin, labAddress, "--disable-admission-plugins", "ServiceAccount")
	o.env = append(o.env, "KUBECONFIG="+kubeconfig)
	o.run("writ observer install --image writ:test --yes --no-wait")
	o.createPods(kubeconfig)

	// The observer sees only the processes of the two machines.
	proc := b.TempDir()
	for _, m := range []machine{o.client, o.server} {
		process := strings.TrimSuffix(m.namespace, "/ns/net")
		must(b, os.Symlink(process, filepath.Join(proc, filepath.Base(process))))
	}

	o.pid = strconv.Itoa(o.start("observer", machine{}, "writ", "observer", "run", "--node", "node", "--proc", proc).Process.Pid)
	o.await("/node", "kubectl get observations -o name")
	return o
}

func (o *observedLab) createPods(kubeconfig string) {
	c, err := client.FromKubeconfig(kubeconfig)
	must(o.b, err)
	defer c.Close()

	create := func(text string) error {
		document, err := object.Parse([]byte(text))
		if err != nil {
			return err
		}

		_, err = c.Create(o.b.Context(), document)
		if err == nil && document.Kind() == "Pod" {
			_, err = c.UpdateStatus(o.b.Context(), document)
		}
		return err
	}

	// The annotation brings a pod to a typical size.
	const pod = `{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": %q, "namespace": "default", "annotations": {"padding": "%4000s"}},
"spec": {"nodeName": %q, "containers": [{"name": "main", "image": "app"}]}, "status": {"podIP": %[4]q, "podIPs": [{"ip": %[4]q}]}}`
	must(o.b, create(`{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node"}}`))
	for _, m := range []machine{o.client, o.server} {
		must(o.b, create(fmt.Sprintf(pod, m.name, "", "node", m.address)))
	}

	var group errgroup.Group
	group.SetLimit(16)
	for i := range observedRemotePods {
		group.Go(func() error {
			return create(fmt.Sprintf(pod, fmt.Sprint("remote-", i), "", "other", fmt.Sprintf("10.244.%d.%d", i/250, 1+i%250)))
		})
	}
	must(o.b, group.Wait())
}

// runOn calls work with the thread in a machine's network.
func (o *observedLab) runOn(m machine, work func()) {
	runtime.LockOSThread()
	own, err := netns.Get()
	must(o.b, err)
	defer own.Close()

	other, err := netns.GetFromPath(m.namespace)
	must(o.b, err)
	defer other.Close()

	must(o.b, netns.Set(other))
	work()
	must(o.b, netns.Set(own))
	runtime.UnlockOSThread()
}

// startSinks makes the server discard what arrives at port 80.
func (o *observedLab) startSinks() {
	o.runOn(o.server, func() {
		datagrams, err := net.ListenPacket("udp4", ":80")
		must(o.b, err)
		o.b.Cleanup(func() { datagrams.Close() })

		listener, err := net.Listen("tcp4", ":80")
		must(o.b, err)
		o.b.Cleanup(func() { listener.Close() })

		go func() {
			for {
				conn, err := listener.Accept()
				if err != nil {
					return
				}
				_, _ = io.Copy(io.Discard, conn)
				conn.Close()
			}
		}()
	})
}

func (o *observedLab) openConnections(count int) {
	start := time.Now()
	for i := range count {
		time.Sleep(time.Until(start.Add(time.Duration(i) * time.Second / observedRate)))
		conn, err := net.Dial("tcp", o.server.address+":80")
		must(o.b, err)
		conn.Close()
	}
	o.b.ReportMetric(float64(count)/time.Since(start).Seconds(), "connections/s")
}

func (o *observedLab) sendBulk(network string, size int) {
	conn, err := net.Dial(network, o.server.address+":80")
	must(o.b, err)
	defer conn.Close()

	const duration = 10 * time.Second
	data := make([]byte, size)
	sent := 0
	for start := time.Now(); time.Since(start) < duration; sent += size {
		_, err := conn.Write(data)
		must(o.b, err)
	}
	o.b.ReportMetric(float64(sent)/1e6/duration.Seconds(), "bulk-"+network+"-MB/s")
}

// sendFlood scans the server's UDP ports as fast as it can.
func (o *observedLab) sendFlood() {
	conn, err := net.ListenUDP("udp4", nil)
	must(o.b, err)
	defer conn.Close()

	target := &net.UDPAddr{IP: net.ParseIP(o.server.address)}
	for start := time.Now(); time.Since(start) < 10*time.Second; {
		target.Port = 1 + target.Port%65535
		_, err := conn.WriteToUDP(nil, target)
		must(o.b, err)
	}
}

// measureLoad reports the observer's cost while the client runs load.
func (o *observedLab) measureLoad(name string, load func()) {
	done := make(chan struct{})
	peak := make(chan int64, 1)
	go func() {
		var kibibytes int64
		for {
			kibibytes = max(kibibytes, readTreeMemory(o.pid, "status", anonymousSize))
			select {
			case <-time.After(50 * time.Millisecond):
			case <-done:
				peak <- kibibytes
				return
			}
		}
	}()

	start := time.Now()
	before := o.readCPUTime()
	o.runOn(o.client, load)
	close(done)

	o.b.ReportMetric(100*(o.readCPUTime()-before).Seconds()/time.Since(start).Seconds(), name+"-%core")
	o.b.ReportMetric(float64(<-peak)/1024, name+"-private-MiB")
}

// cpuTicks finds the user and system time in /proc/PID/stat.
var cpuTicks = regexp.MustCompile(`\) (?:\S+ ){11}(\d+) (\d+) `)

func (o *observedLab) readCPUTime() (total time.Duration) {
	stat, err := os.ReadFile("/proc/" + o.pid + "/stat")
	must(o.b, err)

	for _, field := range cpuTicks.FindStringSubmatch(string(stat))[1:] {
		ticks, err := strconv.Atoi(field)
		must(o.b, err)
		total += time.Duration(ticks) * 10 * time.Millisecond
	}
	return total
}
