package systemtest

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
)

// BenchmarkKubeSync changes one file in a repository with 100 Sources. sync-ms is
// the time of 'writ sync now', and apply-ms that of 'writ apply' for an equal release.
// all-ms lasts until every Source has seen the commit. peak-MB includes the controller's
// workers and git. idle-writes counts requests that write managed objects or release
// records while every Source is synced twice more; it must be zero.
func BenchmarkKubeSync(b *testing.B) {
	const sources = 100
	f := newSyncFixture(b)
	files := map[string]string{}
	edit := func(i, version int) {
		files[fmt.Sprintf("s%d/main.jsonnet", i)] = fmt.Sprintf(`[{apiVersion: 'v1', kind: 'ConfigMap', metadata: {name: 's%d-' + n}, data: {a: '%d'}} for n in std.range(1, 10)]`, i, version)
	}
	waitForAll := func(commit string) {
		for i := range sources {
			f.waitForCommit(fmt.Sprint("s", i), commit)
		}
	}
	for i := range sources {
		edit(i, 0)
		f.create(fmt.Sprintf(`{apiVersion: writ.dev/v1alpha1, kind: Source, metadata: {name: s%d, namespace: default},
  spec: {repo: %q, path: s%[1]d, serviceAccountName: deployer, interval: 1h}}`, i, f.repo.URL()))
	}
	edit(sources, 0)
	commit := f.repo.Commit(files)
	manual := []string{"apply", filepath.Join(f.repo.Dir, fmt.Sprint("s", sources)), "--target", "kube", "--yes"}
	f.expect(true, "all ready", manual...)
	replica := f.startReplica(f.writeKubeconfig(f.client.URL(), []byte(f.client.CA())))
	peak := watchTreeMemory(b, replica.Pid)
	waitForAll(commit)
	totals := map[string]time.Duration{}
	for version := 1; b.Loop(); version++ {
		edit(sources, version)
		edit(7, version)
		commit, start := f.repo.Commit(files), time.Now()
		f.expect(true, "all ready", manual...)
		totals["apply-ms"] += time.Since(start)
		start = time.Now()
		f.expect(true, commit[:12], "sync", "now", "s7")
		totals["sync-ms"] += time.Since(start)
		waitForAll(commit)
		totals["all-ms"] += time.Since(start)
	}
	for unit, total := range totals {
		b.ReportMetric(float64(total.Milliseconds())/float64(b.N), unit)
	}
	writes := f.countIdleWrites(replica, sources)
	b.ReportMetric(writes, "idle-writes")
	b.ReportMetric(float64(peak.Load())/1024, "peak-MB")
	if writes > 0 {
		b.Errorf("idle Sources sent %v writes", writes)
	}
}

// countIdleWrites gives the Sources the shortest interval and lets it pass twice. It
// counts at the API server, because a write that changes nothing keeps the resourceVersion.
func (f *syncFixture) countIdleWrites(replica syncReplica, sources int) float64 {
	server, raw := harness.ConnectRaw(f, f.kubeconfig)
	countWrites := func() float64 {
		resp, err := raw.Get(server.JoinPath("metrics").String())
		f.check(err)
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		f.check(err)
		return sumSamples(string(text), `apiserver_request_total\{.*dry_run="",.*resource="(?:configmaps|secrets)",.*verb="(?:APPLY|DELETE|PATCH|POST|PUT)".*`)
	}
	before := countWrites()
	if before == 0 {
		f.Fatal("the API server's metrics show none of the earlier writes")
	}
	readMetrics := replica.request("GET", "/metrics")
	countSyncs := func(metrics string, i int) float64 {
		return sumSamples(metrics, fmt.Sprintf(`writ_source_syncs_total\{namespace="default",name="s%d",result="unchanged"\}`, i))
	}
	start := readMetrics()
	for i := range sources {
		o, err := f.client.Get(f.Context(), api.SourceKind.Key("default", fmt.Sprint("s", i)))
		f.check(err)
		_, err = f.client.PatchJSON(f.Context(), o, []byte(`[{"op": "replace", "path": "/spec/interval", "value": "5s"}]`), false)
		f.check(err)
	}
	for i := range sources { // the first of three syncs is for the new interval
		f.poll("true", func() string { return fmt.Sprint(countSyncs(readMetrics(), i) >= countSyncs(start, i)+3) })
	}
	return countWrites() - before
}

// sumSamples adds up the Prometheus series that match a pattern.
func sumSamples(metrics, series string) (sum float64) {
	for _, m := range regexp.MustCompile(`(?m)^`+series+` (\S+)$`).FindAllStringSubmatch(metrics, -1) {
		value, _ := strconv.ParseFloat(m[1], 64)
		sum += value
	}
	return sum
}

// watchTreeMemory samples readTreeMemory until the benchmark ends, and keeps the maximum.
func watchTreeMemory(b *testing.B, pid int) *atomic.Int64 {
	var peak atomic.Int64
	var sampling sync.WaitGroup
	b.Cleanup(sampling.Wait)
	sampling.Go(func() {
		for ; b.Context().Err() == nil; time.Sleep(100 * time.Millisecond) {
			peak.Store(max(peak.Load(), readTreeMemory(strconv.Itoa(pid), "smaps_rollup", proportionalSize)))
		}
	})
	return &peak
}

var proportionalSize = regexp.MustCompile(`(?m)^Pss:\s*(\d+) kB`)

// readTreeMemory sums a size in a file of /proc over a process and its descendants, in KiB.
func readTreeMemory(pid, file string, size *regexp.Regexp) (total int64) {
	text, _ := os.ReadFile("/proc/" + pid + "/" + file) // it may have exited
	if m := size.FindSubmatch(text); m != nil {
		total, _ = strconv.ParseInt(string(m[1]), 10, 64)
	}
	lists, _ := filepath.Glob("/proc/" + pid + "/task/*/children")
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for child := range strings.FieldsSeq(string(children)) {
			total += readTreeMemory(child, file, size)
		}
	}
	return total
}
