package logarchive

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/logs"
)

// node is a log store with its archive.
type node struct {
	*Archive
	t     testing.TB
	spare int64
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newNode(t testing.TB, fileBytes, archiveBytes int64) *node {
	dir := t.TempDir()
	live, err := logs.Open(filepath.Join(dir, "logs"), logs.Options{MaxBytes: fileBytes})
	check(t, err)
	n := &node{t: t, spare: math.MaxInt32}
	n.Archive = New(Options{
		Dir: filepath.Join(dir, "archive"), Live: live, MaxBytes: archiveBytes, Logger: slog.New(slog.DiscardHandler),
		SpareBytes: func() (int64, error) { return n.spare, nil },
	})
	return n
}

func (n *node) restart() { n.Archive = New(n.o) }

// start begins a run of a pod of a Deployment. The pod's UID is namespace-pod.
func (n *node) start(namespace, workload, pod string, run int) *logs.Log {
	n.t.Helper()
	check(n.t, n.Register(namespace+"-"+pod, api.LogOwner{NamespaceUID: namespace, Chain: []string{"Pod/" + pod, "Deployment/" + workload}}))
	l, err := n.o.Live.Create(namespace+"-"+pod+"/app", run)
	check(n.t, err)
	n.t.Cleanup(func() { l.Close() })
	return l
}

// run writes the whole log of a run.
func (n *node) run(namespace, workload, pod string, run int, text string) {
	n.t.Helper()
	l := n.start(namespace, workload, pod, run)
	_, err := io.WriteString(l.Stdout(), text)
	check(n.t, err)
	check(n.t, l.Close())
}

func (n *node) sweep(ended ...string) {
	n.t.Helper()
	for _, uid := range ended {
		check(n.t, n.Retire(uid))
	}
	_, err := n.Sweep(n.t.Context())
	check(n.t, err)
}

// search returns the texts and the notes of a result. q is for Deployment/web by default.
func (n *node) search(namespace string, q api.LogQuery) (lines []string, notes string) {
	n.t.Helper()
	if q.Kind == "" {
		q.Kind, q.Name = "Deployment", "web"
	}
	result, err := n.Search(n.t.Context(), namespace, q)
	check(n.t, err)
	for _, l := range result.Lines {
		lines = append(lines, string(l.Text))
	}
	for _, note := range result.Notes {
		notes += note.Message + "\n"
	}
	return lines, notes
}

func (n *node) expect(namespace string, q api.LogQuery, want ...string) {
	n.t.Helper()
	if got, notes := n.search(namespace, q); !slices.Equal(got, want) || notes != "" {
		n.t.Errorf("search %+v in %s: got %.200q, want %.200q; notes: %s", q, namespace, got, want, notes)
	}
}

func (n *node) glob(pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(filepath.Dir(n.o.Dir), pattern))
	check(n.t, err)
	return paths
}

func TestShortLivedPodIsKept(t *testing.T) {
	n := newNode(t, 0, 0)
	n.run("a", "web", "p", 0, "one\nno line end")
	check(t, n.Retire("a-p"))
	n.expect("a", api.LogQuery{}, "one", "no line end")
	n.sweep()
	if left := n.glob("logs/*"); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	n.restart()
	n.expect("a", api.LogQuery{}, "one", "no line end")
	n.expect("a", api.LogQuery{Kind: "Pod", Name: "p", Tail: 1}, "no line end")
	n.Expire(time.Now().Add(api.LogRetention - time.Hour))
	n.expect("a", api.LogQuery{Grep: "one"}, "one")
	n.Expire(time.Now().Add(api.LogRetention + time.Hour))
	n.expect("a", api.LogQuery{})
	if left := n.glob("archive/*"); len(left) > 0 || n.size != 0 {
		t.Errorf("left after expiry: %v, %d bytes", left, n.size)
	}
}

func TestCrashLoopKeepsEveryRun(t *testing.T) {
	n := newNode(t, 0, 0)
	var want []string
	// The last run repeats a number, as after a restart of an agent with the sandbox runtime.
	for i, run := range []int{0, 1, 2, 3, 4, 5, 5} {
		want = append(want, fmt.Sprint("crash ", i))
		n.run("a", "web", "p", run, want[i]+"\n")
		if i == 3 {
			n.sweep()
		}
	}
	n.expect("a", api.LogQuery{}, want...)
}

func TestNamespacesStayApart(t *testing.T) {
	n := newNode(t, 0, 0)
	n.run("former", "web", "p", 0, "archived secret\n")
	n.run("former", "web", "q", 0, "live secret\n")
	n.run("recreated", "web", "p", 0, "mine\n")
	n.sweep("former-p")
	n.expect("recreated", api.LogQuery{}, "mine")
	n.expect("recreated", api.LogQuery{Kind: "Pod", Name: "q"})
	n.expect("", api.LogQuery{})
	if n.Register("x", api.LogOwner{NamespaceUID: "..", Chain: []string{"Pod/p"}}) == nil || n.Register("x", api.LogOwner{NamespaceUID: "a"}) == nil {
		t.Error("an invalid owner was registered")
	}
}

func TestFilters(t *testing.T) {
	n := newNode(t, 0, 0)
	long := strings.Repeat("x", 16<<10-3) + "needle" // cut in the middle of the word
	n.run("a", "web", "p", 0, "GET /a 200\nGET /b 503\n"+long+"\n\xff\n")
	since := time.Now()
	n.run("a", "web", "q", 0, "get /c 500\na.c\n")
	for range 2 {
		n.expect("a", api.LogQuery{Grep: "needle"}, long)
		n.expect("a", api.LogQuery{Grep: "stdout"})
		n.expect("a", api.LogQuery{Grep: "."}, "a.c")
		n.expect("a", api.LogQuery{Grep: "\xff"}, "\xff")
		n.expect("a", api.LogQuery{Grep: `^GET .* 5\d\d$`, Regexp: true}, "GET /b 503")
		n.expect("a", api.LogQuery{Grep: `(?i)GET /[bc]`, Regexp: true}, "GET /b 503", "get /c 500")
		n.expect("a", api.LogQuery{Grep: "0", Tail: 1}, "get /c 500")
		n.expect("a", api.LogQuery{Grep: "0", Tail: 1, PerContainer: true}, "GET /b 503", "get /c 500")
		n.expect("a", api.LogQuery{Since: since}, "get /c 500", "a.c")
		n.expect("a", api.LogQuery{Container: "other"})
		n.sweep("a-p", "a-q")
	}
}

// Each search sees every line up to some point once, while files rotate and are archived.
func TestRotationDuringSearch(t *testing.T) {
	n := newNode(t, 1000, 0)
	w := n.start("a", "web", "p", 0).Stdout()
	done := make(chan struct{})
	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() {
		defer close(done)
		for i := range 1000 {
			fmt.Fprintln(w, i)
			if i%50 == 0 {
				_, _ = n.Sweep(t.Context())
			}
		}
	})
	for last := false; !last; {
		select {
		case <-done:
			last = true
		default:
		}
		lines, notes := n.search("a", api.LogQuery{})
		for i, line := range lines {
			if line != strconv.Itoa(i) {
				t.Fatalf("line %d is %q", i, line)
			}
		}
		if notes != "" || last && len(lines) != 1000 {
			t.Fatalf("%d lines; notes: %s", len(lines), notes)
		}
	}
}

// A search opens the current file first. By the time it lists the others, that file
// may have grown and moved on, and newer ones may follow it.
func TestFileGrowsAfterSearchOpenedIt(t *testing.T) {
	for _, archived := range []bool{false, true} {
		n := newNode(t, 1000, 0)
		l := n.start("a", "web", "p", 0)
		w := l.Stdout()
		fmt.Fprintln(w, 0)
		current := n.glob("logs/a-p/app/0.log")[0]
		opened, err := os.ReadFile(current)
		check(t, err)
		want := []string{"0"}
		for len(n.glob("logs/a-p/app/*.retired")) == 0 {
			want = append(want, strconv.Itoa(len(want)))
			fmt.Fprintln(w, want[len(want)-1])
		}
		if archived {
			n.sweep()
		}
		// This replaces the newest file, which has only the last line.
		check(t, os.WriteFile(current, opened, 0o600))
		n.expect("a", api.LogQuery{}, want[:len(want)-1]...)
	}
}

// The states are those that a kill leaves before and after the compressed file is in place.
func TestKillDuringCompression(t *testing.T) {
	for _, published := range []bool{false, true} {
		n := newNode(t, 0, 0)
		n.run("a", "web", "p", 0, "one\ntwo\n")
		saved := t.TempDir()
		check(t, os.CopyFS(saved, os.DirFS(n.o.Live.Dir())))
		n.sweep("a-p")
		check(t, os.CopyFS(n.o.Live.Dir(), os.DirFS(saved)))
		if path := n.glob("archive/*/*/*/*/app/*.zst")[0]; !published {
			check(t, os.Truncate(path, 5))
			check(t, os.Rename(path, filepath.Join(filepath.Dir(path), ".writ-X.tmp")))
		}
		n.restart()
		n.expect("a", api.LogQuery{}, "one", "two")
		n.sweep("a-p")
		n.expect("a", api.LogQuery{}, "one", "two")
		if files := n.glob("archive/*/*/*/*/app/*"); len(files) != 1 || n.size != 4*blockSize {
			t.Errorf("files: %v, %d bytes", files, n.size)
		}
	}
}

func TestFloodingNeighbor(t *testing.T) {
	const limit = 30 * 4 * blockSize
	n := newNode(t, 0, limit)
	n.run("quiet", "web", "p", 0, "quiet 1\n")
	n.run("quiet", "web", "q", 0, "quiet 2\n")
	n.run("loud", "web", "p", 0, "sibling\n")
	n.sweep("quiet-p", "quiet-q", "loud-p")
	// Many workloads, each smaller than the other namespace's, do not get a larger share.
	for i := range 30 {
		pod := fmt.Sprint("small", i)
		n.run("spread", pod, pod, 0, "x\n")
		check(t, n.Retire("spread-"+pod))
	}
	for run := range 30 {
		n.run("loud", "flood", "f", run, fmt.Sprintln(run, rand.Text()))
	}
	n.sweep("loud-f")
	if !n.Trim() || n.size > limit {
		t.Errorf("the archive has %d bytes", n.size)
	}
	n.restart()
	n.expect("quiet", api.LogQuery{}, "quiet 1", "quiet 2")
	n.expect("loud", api.LogQuery{}, "sibling")
	flood := api.LogQuery{Kind: "Deployment", Name: "flood"}
	lines, notes := n.search("loud", flood)
	if len(lines) == 0 || !strings.HasPrefix(lines[len(lines)-1], "29 ") || !strings.Contains(notes, "lines of Deployment/flood from") {
		t.Errorf("flood: %q; notes: %s", lines, notes)
	}
	flood.Tail = 1 // not affected by the loss
	n.expect("loud", flood, lines[len(lines)-1])

	n.spare = -limit
	if !n.Trim() || n.Trim() {
		t.Error("under disk pressure, Trim must report progress until the archive is empty")
	}
	if _, notes := n.search("quiet", api.LogQuery{}); !strings.Contains(notes, "were dropped") {
		t.Errorf("notes: %s", notes)
	}
}

// Without an agent, the writer bounds its files and records what it drops.
func TestFloodWithoutAgent(t *testing.T) {
	n := newNode(t, 1000, 0)
	w := n.start("a", "web", "p", 0).Stdout()
	for i := range 1000 {
		fmt.Fprintln(w, i)
	}
	if files := n.glob("logs/a-p/app/*"); len(files) > 8 {
		t.Errorf("files: %v", files)
	}
	for range 2 {
		lines, notes := n.search("a", api.LogQuery{})
		if !slices.Contains(lines, "999") || strings.Count(notes, "lines of p/app from") != 1 {
			t.Errorf("%d lines; notes: %s", len(lines), notes)
		}
		n.expect("a", api.LogQuery{Since: time.Now()})
		n.sweep("a-p")
		n.restart()
	}
}

func TestReleasedLayout(t *testing.T) {
	n := newNode(t, 0, 0)
	stamp := time.Now().UTC().Format("2006-01-02T15:04:05")
	for _, uid := range []string{"adopted", "orphan"} {
		dir := filepath.Join(n.o.Live.Dir(), uid, "app")
		check(t, os.MkdirAll(dir, 0o755))
		for i, name := range []string{"0.log", "1.log.old", "1.log"} {
			check(t, os.WriteFile(filepath.Join(dir, name), fmt.Appendf(nil, "%s.00000000%dZ stdout F %s\n", stamp, i, name), 0o640))
		}
	}
	n.restart()
	check(t, n.Register("adopted", api.LogOwner{NamespaceUID: "a", Chain: []string{"Pod/p", "Deployment/web"}}))
	n.expect("a", api.LogQuery{}, "0.log", "1.log.old", "1.log")
	n.sweep("adopted", "orphan")
	n.expect("a", api.LogQuery{}, "0.log", "1.log.old", "1.log")
	if left := n.glob("logs/*"); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestDamageAndTimeoutAreReported(t *testing.T) {
	n := newNode(t, 0, 0)
	for run := range 20 {
		n.run("a", "web", "p", run, fmt.Sprintln(run))
	}
	n.sweep("a-p")
	check(t, os.Truncate(n.glob("archive/*/*/*/*/app/*.zst")[0], 9))
	if lines, notes := n.search("a", api.LogQuery{}); len(lines) != 19 || !strings.Contains(notes, "cannot be read") {
		t.Errorf("%d lines; notes: %s", len(lines), notes)
	}
	n.expect("a", api.LogQuery{Tail: 2}, "18", "19")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if result, err := n.Search(ctx, "a", api.LogQuery{Kind: "Pod", Name: "p"}); err != nil || result.IsComplete() {
		t.Errorf("got %+v, %v", result, err)
	}
}

// The search finds what a line-by-line match finds.
func FuzzScan(f *testing.F) {
	f.Add("abab\nxabc\n\nF a", "ab", false)
	f.Add("error 12\nERROR\n\xff", `(err)+or \d|\x{fffd}`, true)
	f.Fuzz(func(t *testing.T, text, grep string, isRegexp bool) {
		s := search{found: api.LogCollector{Query: api.LogQuery{Grep: grep, Regexp: isRegexp}}}
		var err error
		if s.pattern, err = s.found.Query.CompilePattern(); err != nil {
			return
		}
		var data []byte
		var got, want []string
		for line := range strings.SplitSeq(text, "\n") {
			if data = fmt.Appendf(data, "2026-01-01T00:00:00.000000000Z stdout F %s\n", line); s.pattern.Match([]byte(line)) {
				want = append(want, line)
			}
		}
		s.scan(t.Context(), api.LogSource{}, data)
		for _, l := range s.found.Result().Lines {
			got = append(got, string(l.Text))
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
