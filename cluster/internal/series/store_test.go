package series

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/writ-dev/writ/cluster/alerting"
)

var start = time.Unix(1_800_000_000, 0)

func getTime(round int) time.Time { return start.Add(time.Duration(round) * alerting.Interval) }

func open(t testing.TB, o Options) *Store {
	t.Helper()
	s, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func newSample(name string, value float64, pairs ...string) Sample {
	return Sample{labels.FromStrings(append(pairs, alerting.LabelMetric, name)...), value}
}

// count appends the series n, whose value is the round, to tenant a.
func count(s *Store, from, to int) {
	for i := from; i < to; i++ {
		s.Append(Group{Tenant: "a"}, getTime(i), []Sample{newSample("n", float64(i))})
	}
}

// expect compares a query's result, without times, or its error.
func expect(t *testing.T, v View, expr string, round int, want string) {
	t.Helper()
	q, err := alerting.NewEngine(time.Minute).NewInstantQuery(t.Context(), v, nil, expr, getTime(round))
	if err != nil {
		t.Fatal(err)
	}
	defer q.Close()
	var got []string
	samples, err := q.Exec(t.Context()).Vector()
	for _, s := range samples {
		got = append(got, fmt.Sprint(s.Metric, " ", s.F))
	}
	if err != nil && (want == "" || !strings.Contains(err.Error(), want)) || err == nil && strings.Join(got, "; ") != want {
		t.Errorf("%s: got %q, %v; want %q", expr, got, err, want)
	}
}

func viewA(s *Store) View { return View{Store: s, Tenants: []string{"a"}} }

func TestHistorySpansBlocksAndRestarts(t *testing.T) {
	o := Options{Dir: t.TempDir()}
	count(open(t, o), 0, 1000) // never closed before the next Open, as after kill -9
	s := open(t, o)
	count(s, 1000, 1500)
	if len(s.blocks) != 3 || s.Err() != nil {
		t.Errorf("got %d blocks and %v, want 3", len(s.blocks), s.Err())
	}
	expect(t, viewA(s), "count_over_time(n[1d])", 1499, "{} 1500")
	expect(t, viewA(s), "n", 700, `{__name__="n"} 700`)
}

func TestTenantsAreApart(t *testing.T) {
	s := open(t, Options{Dir: t.TempDir()})
	for i := range 500 {
		count(s, i, i+1)
		s.Append(Group{"b", true}, getTime(i), []Sample{newSample("secret", 1, labelTenant, "a")})
	}
	for _, round := range []int{1, 499} { // in a block, and in the head
		expect(t, viewA(s), `count({__name__=~".+"})`, round, "{} 1")
		expect(t, viewA(s), `{__tenant__="b"}`, round, "")
		expect(t, View{Store: s}, `{__name__=~".+"}`, round, "")
		expect(t, View{Store: s, Tenants: []string{"b", "a"}}, "secret", round, `{__name__="secret"} 1`)
	}
}

func TestMissingSeriesEnd(t *testing.T) {
	for _, last := range []int{3, 480} { // the second ends with its block
		s := open(t, Options{Dir: t.TempDir()})
		count(s, 0, last)
		s.Append(Group{Tenant: "a"}, getTime(last), nil)
		expect(t, viewA(s), "count(n)", last-1, "{} 1")
		expect(t, viewA(s), "n", last, "")
	}
}

func TestSeriesAreLimited(t *testing.T) {
	s := open(t, Options{Dir: t.TempDir()})
	var flood []Sample
	for i := range MaxGroupSeries + 7 {
		flood = append(flood, newSample("flood", 1, "id", fmt.Sprint(i)))
	}
	if dropped := len(s.Append(Group{"a", true}, start, flood)); dropped != 7 {
		t.Errorf("dropped %d series, want 7", dropped)
	}
	if dropped := len(s.Append(Group{"a", false}, start, flood[:1])) + len(s.Append(Group{"b", true}, start, flood[:1])); dropped != 0 {
		t.Errorf("the flood displaced %d series of other groups", dropped)
	}
	expect(t, View{s, []string{"a"}, 30}, `count(flood{id=~"1."}) + count(flood{id=~"2."})`, 0, "{} 20")
	expect(t, View{s, []string{"a"}, 15}, `count(flood{id=~"1."}) + count(flood{id=~"2."})`, 0, "selects more than 15 series")
}

func TestOldBlocksAreRemoved(t *testing.T) {
	s := open(t, Options{Dir: t.TempDir(), MaxBytes: 4000})
	count(s, 0, 4801)
	expect(t, viewA(s), "n", 100, "")
	expect(t, viewA(s), "n", 4700, `{__name__="n"} 4700`)
	late := 4801 + int(Retention/alerting.Interval)
	count(s, late, late+1)
	if files, _ := os.ReadDir(s.o.Dir); len(files) != 1 {
		t.Errorf("after the retention period the store has %v, want only the journal", files)
	}
}

func TestFullDiskIsReportedAndRecovers(t *testing.T) {
	low := true
	s := open(t, Options{Dir: t.TempDir(), IsDiskLow: func() bool { return low }})
	count(s, 0, 500)
	if files, _ := os.ReadDir(s.o.Dir); len(files) > 0 || s.Err() == nil {
		t.Errorf("got the files %v and the error %v, want only an error", files, s.Err())
	}
	expect(t, viewA(s), "n", 499, `{__name__="n"} 499`)
	low = false
	if count(s, 500, 1000); s.Err() != nil {
		t.Error(s.Err())
	}
	expect(t, viewA(s), "count_over_time(n[1d])", 999, "{} 520")
}

func TestDamageLosesOnlyItsPart(t *testing.T) {
	o := Options{Dir: t.TempDir()}
	s := open(t, o)
	count(s, 0, 970)
	damaged := s.blocks[0].dir
	_ = s.Close()
	journal, _ := os.ReadFile(s.journal.path)
	if os.WriteFile(s.journal.path, journal[:len(journal)-3], 0o600) != nil || os.Truncate(filepath.Join(damaged, "index"), 20) != nil {
		t.Fatal("cannot damage the files")
	}
	s = open(t, o)
	if err := s.Err(); err == nil || !strings.Contains(err.Error(), damaged) {
		t.Errorf("got %v, want an error that names the block", err)
	}
	count(s, 970, 980)
	expect(t, viewA(open(t, o)), "count_over_time(n[1d])", 979, "{} 499")
}

func TestClockSetBack(t *testing.T) {
	s := open(t, Options{Dir: t.TempDir()})
	count(s, 300, 301)
	count(s, 0, 5)
	expect(t, viewA(s), "n", 4, `{__name__="n"} 4`)
}

func FuzzJournal(f *testing.F) {
	s := open(f, Options{Dir: f.TempDir()})
	count(s, 0, 3)
	seed, _ := os.ReadFile(s.journal.path)
	f.Add(seed)
	f.Fuzz(func(t *testing.T, data []byte) {
		if valid, _ := replayFrames(bytes.NewReader(data), newHead()); valid > int64(len(data)) {
			t.Errorf("%d of %d bytes are valid", valid, len(data))
		}
	})
}

// BenchmarkStore records 20,000 series for two hours. Of every ten, three are constant,
// three are slow counters, two are busy counters, one is memory in pages, and one is CPU time.
func BenchmarkStore(b *testing.B) {
	const total, rounds = 20_000, 480
	readHeap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapInuse) / (1 << 20)
	}
	for b.Loop() {
		random, samples := rand.New(rand.NewPCG(1, 2)), make([]Sample, total)
		for i := range samples {
			app := fmt.Sprint("application-", i/200)
			samples[i] = newSample(fmt.Sprint("http_server_metric_", i%10, "_total"), 1e5, "namespace", "shop", "workload", app, "workload_kind", "Deployment",
				"pod", fmt.Sprint(app, "-5d9f7c8b6-x2x4", i/100%2), "route", fmt.Sprint("/api/v1/route", i/10%10))
		}
		before, s := readHeap(), open(b, Options{Dir: b.TempDir()})
		for round := range rounds + 1 {
			if round == rounds {
				b.ReportMetric(readHeap()-before, "heap-MiB")
			}
			for i := range samples {
				switch v := &samples[i].Value; i % 10 {
				case 3, 4, 5:
					*v += float64(random.IntN(4) / 3)
				case 6, 7:
					*v += float64(random.IntN(200))
				case 8:
					*v = float64(4096 * (20_000 + random.IntN(200)))
				case 9:
					*v += math.Round(random.Float64()*1000) / 1000
				}
			}
			s.Append(Group{Tenant: "0b5ba5ba-6f1e-4c56-8d0b-2f3c1d7a9e11", Declared: true}, getTime(round), samples)
		}
		b.ReportMetric(float64(s.blocks[0].size())/total/rounds, "bytes/sample")
	}
}
