package logarchive

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

func readCPUTime(who int) time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(who, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkSearch compares a literal search of 1 GB of logs with zstdcat | grep -F on
// the same files. A ratio below 1 means that the search is faster.
func BenchmarkSearch(b *testing.B) {
	if _, err := exec.LookPath("zstdcat"); err != nil {
		b.Skip("needs zstdcat")
	}
	const needle, prefixBytes = "connection refused", 40
	n := newNode(b, 0, 0)
	l := n.start("a", "web", "p", 0)
	w, random := l.Stdout(), rand.New(rand.NewPCG(1, 2))
	paths := []string{"/api/cart", "/api/orders", "/healthz", "/static/app.js", "/api/products/search"}
	needles := 0
	for size, i := 0, 1; size < 1e9; i++ {
		var chunk []byte
		for range 8 {
			chunk = fmt.Appendf(chunk, `{"level":"info","msg":"request completed","method":"GET","path":%q,"status":200,"ms":%d,"user":%d,"trace":"%08x"}`+"\n",
				paths[random.IntN(len(paths))], random.IntN(300), random.IntN(5000), random.Uint32())
		}
		if i%10_000 == 0 {
			chunk, needles = append(chunk, "dial db:5432: "+needle+"\n"...), needles+1
			n.sweep()
		}
		_, err := w.Write(chunk)
		check(b, err)
		size += len(chunk) + 8*prefixBytes
	}
	check(b, l.Close())
	n.sweep("a-p")
	args := slices.Concat([]string{"-c", `zstdcat "$@" | grep -F '` + needle + `'`, "sh"}, n.glob("archive/*/*/*/*/app/*.zst"))
	var ours, theirs, ourCPU, theirCPU, tail time.Duration
	for b.Loop() {
		start, cpu := time.Now(), readCPUTime(syscall.RUSAGE_SELF)
		lines, notes := n.search("a", api.LogQuery{Grep: needle})
		ours, ourCPU = ours+time.Since(start), ourCPU+readCPUTime(syscall.RUSAGE_SELF)-cpu

		start, cpu = time.Now(), readCPUTime(syscall.RUSAGE_CHILDREN)
		out, err := exec.Command("sh", args...).Output()
		theirs, theirCPU = theirs+time.Since(start), theirCPU+readCPUTime(syscall.RUSAGE_CHILDREN)-cpu
		if err != nil || len(lines) != needles || bytes.Count(out, []byte{'\n'}) != needles || notes != "" {
			b.Fatalf("found %d of %d lines: %v %s", len(lines), needles, err, notes)
		}

		start = time.Now()
		n.search("a", api.LogQuery{Tail: 200})
		tail += time.Since(start)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(ours.Seconds()/float64(b.N), "search-s")
	b.ReportMetric(ourCPU.Seconds()/float64(b.N), "search-cpu-s")
	b.ReportMetric(ours.Seconds()/theirs.Seconds(), "time/zstdcat")
	b.ReportMetric(ourCPU.Seconds()/theirCPU.Seconds(), "cpu/zstdcat")
	b.ReportMetric(tail.Seconds()*1000/float64(b.N), "tail-ms")
	b.ReportMetric(float64(n.size)/1e6, "archive-MB")
}
