package systemtest

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
)

const benchVolume = `{"apiVersion":"v1","kind":"List","items":[
{"apiVersion":"v1","kind":"PersistentVolume","metadata":{"name":"data"},"spec":{"accessModes":["ReadWriteOnce"],"capacity":{"storage":"2Gi"},"local":{"path":"/writ/volumes/data"},
 "nodeAffinity":{"required":{"nodeSelectorTerms":[{"matchExpressions":[{"key":"kubernetes.io/hostname","operator":"In","values":["n1"]}]}]}}}}]}`

// BenchmarkVolumeBackup backs up a volume of 1 GB, in turn with tar and zstd, whose
// output is synced too. The files are copies of the Go installation and of writ.
func BenchmarkVolumeBackup(b *testing.B) {
	if _, err := exec.LookPath("zstd"); err != nil {
		b.Skip("needs zstd")
	}
	if !enterContainerdLab(b) {
		return
	}
	c := newLabCluster(b)
	server := c.startServer(labAddress)
	c.joinNodes("n1")
	shell := func(script string) (time.Duration, *syscall.Rusage) {
		cmd, start := c.newCommand(b.Context(), machine{}, []string{"sh", "-ec", script}), time.Now()
		if out, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("%s: %v\n%s", script, err, out)
		}
		return time.Since(start), cmd.ProcessState.SysUsage().(*syscall.Rusage)
	}
	const dir = "n1/persistent-volumes/data"
	shell(`writ key new key; echo '` + benchVolume + `' | kubectl create -f -; mkdir -p ` + dir + `; cp -rL "$(go env GOROOT)/src" ` + dir + `
		while [ $(du -sb ` + dir + ` | cut -f1) -lt 1000000000 ]; do cp ` + filepath.Join(harness.BinDir, "writ") + ` $(mktemp -p ` + dir + `); done; sync`)
	readMB := func(name, field string) float64 {
		process := map[string]*exec.Cmd{"agent": c.agents["n1"], "server": server}[name]
		kib, err := strconv.ParseFloat(c.await(field+`:\s+(\d+)`, fmt.Sprintf("cat /proc/%d/status", process.Process.Pid)), 64)
		must(b, err)
		return kib * 1024 / 1e6
	}
	idle := map[string]float64{"agent": readMB("agent", "VmRSS"), "server": readMB("server", "VmRSS")}
	var ratios []float64
	var clientKiB int64
	for range 5 {
		peer, _ := shell("tar -c " + dir + " | zstd -q >peer.zst; sync peer.zst")
		own, usage := shell("exec writ backup own.backup --volumes --key-file key")
		ratios, clientKiB = append(ratios, own.Seconds()/peer.Seconds()), max(clientKiB, usage.Maxrss)
		b.Logf("tar | zstd %s, writ %s, sizes %s", peer, own, strings.Fields(c.run("stat -c %s peer.zst own.backup")))
	}
	slices.Sort(ratios)
	b.ReportMetric(ratios[len(ratios)/2], "x-tar-zstd")
	b.ReportMetric(float64(clientKiB)*1024/1e6, "client-peak-MB")
	for name, before := range idle {
		b.ReportMetric(readMB(name, "VmHWM"), name+"-peak-MB")
		b.ReportMetric(before, name+"-idle-MB")
	}
}

// BenchmarkVolumeBackupPause backs up 1 GB in 10,000 files, which are pieces of copies of
// writ, while a pod changes 100 of them twice a second. It reports the pause as a share
// of the backup's time, and the pause when the client's link carries 50 Mbit/s.
func BenchmarkVolumeBackupPause(b *testing.B) {
	if !enterContainerdLab(b) {
		return
	}
	c := newLabCluster(b)
	c.startServer(labAddress)
	c.joinNodes("n1")
	c.startLedger()
	c.run("writ key new key")

	const fill = `mkdir "$1"; while cat "$2"; do :; done | head -c 1000000000 | split -a 4 -b 100000 - "$1/"; sync`
	if out, err := c.try(machine{}, "sh", "-ec", fill, "sh", filepath.Join(c.findLedgerDir(), "files"), filepath.Join(harness.BinDir, "writ")); err != nil {
		b.Fatalf("fill the volume: %v\n%s", err, out)
	}
	c.start("rewrite", machine{}, "kubectl", "exec", "app-0", "--", "ledger", "rewrite")

	backUp := func() (pause, total time.Duration) {
		start := time.Now()
		out := c.run("writ backup own.backup --volumes --key-file key")
		total = time.Since(start)

		_, rest, _ := strings.Cut(out, "with its pods paused for ")
		length, _, _ := strings.Cut(rest, "\n")
		pause, err := time.ParseDuration(length)
		must(b, err)
		b.Logf("paused for %s of %s", pause, total)
		return pause, total
	}

	var shares, pauses []float64
	for range 5 {
		pause, total := backUp()
		shares = append(shares, 100*pause.Seconds()/total.Seconds())
		pauses = append(pauses, float64(pause.Milliseconds()))
	}
	slices.Sort(shares)
	slices.Sort(pauses)
	b.ReportMetric(shares[len(shares)/2], "pause-%")
	b.ReportMetric(pauses[len(pauses)/2], "pause-ms")

	// The client reaches the server over the loopback device of the lab's namespace.
	c.run("tc qdisc add dev lo root tbf rate 50mbit burst 256k latency 50ms")
	pause, _ := backUp()
	b.ReportMetric(float64(pause.Milliseconds()), "throttled-pause-ms")

	if c.run("head -c 26 "+filepath.Join(c.findLedgerDir(), "files/aaaa")) == c.run("head -c 26 "+filepath.Join(harness.BinDir, "writ")) {
		b.Error("the pod has changed no file")
	}

	// An exec that is cut off by the clean-up can keep its shim from answering.
	c.run("kubectl delete statefulset app --cascade=foreground")
}

// BenchmarkVolumeBackupToS3 reports the peak memory of each process while a volume with
// 1 GB of random data is backed up to SeaweedFS, and checks that it can be restored.
func BenchmarkVolumeBackupToS3(b *testing.B) {
	weed := findSeaweedFS(b)
	if !enterContainerdLab(b) {
		return
	}
	c := newLabCluster(b)
	c.startSeaweedFS(weed)
	server := c.startServer(labAddress)
	c.joinNodes("n1")

	runScript := func(script string) (peakMB float64) {
		cmd := c.newCommand(b.Context(), machine{}, []string{"sh", "-ec", script})
		if out, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("%s: %v\n%s", script, err, out)
		}
		return float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss) * 1024 / 1e6
	}
	reportDaemons := func(field, unit string) {
		for name, process := range map[string]*exec.Cmd{"agent": c.agents["n1"], "server": server} {
			kib, err := strconv.ParseFloat(c.await(field+`:\s+(\d+)`, fmt.Sprintf("cat /proc/%d/status", process.Process.Pid)), 64)
			must(b, err)
			b.ReportMetric(kib*1024/1e6, name+unit)
		}
	}

	const dir = "n1/persistent-volumes/data"
	runScript(`writ key new key; echo '` + benchVolume + `' | kubectl create -f -; mkdir -p ` + dir)
	runScript("head -c 1000000000 /dev/urandom | tee " + dir + "/random | cksum >sum")
	reportDaemons("VmRSS", "-idle-MB")

	start := time.Now()
	b.ReportMetric(runScript("exec writ backup s3://backups/prod/ --volumes --key-file key"), "client-peak-MB")
	b.ReportMetric(time.Since(start).Seconds(), "backup-s")
	reportDaemons("VmHWM", "-peak-MB")

	runScript("rm -r " + dir)
	b.ReportMetric(runScript("exec writ restore s3://backups/prod/ --volumes --key-file key"), "restore-client-peak-MB")
	runScript("cksum <" + dir + "/random | cmp - sum")
}
