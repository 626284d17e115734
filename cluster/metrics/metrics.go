// Package metrics counts, and shows the counts in Prometheus' text format.
//
// It is small on purpose: every process of Writ has it, also those that live for
// some milliseconds, and costs them nothing until it is used.
//
//	var set metrics.Set
//	syncs := set.Counter("writ_syncs_total", "Syncs, by result.", "result")
//	syncs.Add(1, "applied")
package metrics

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Set is metrics that are shown together. Its zero value is empty.
type Set struct {
	mu       sync.Mutex // guards all below, and the values of the families
	families []*Family
}

// Family is one metric with a value for each combination of its labels' values.
type Family struct {
	set              *Set
	name, help, kind string
	labels           []string
	// values are by suffix of the name and by labels as they are shown.
	values map[key]float64
}

type key struct{ labels, suffix string }

// Counter makes a metric that only grows.
func (s *Set) Counter(name, help string, labels ...string) *Family {
	return s.family(name, help, "counter", labels)
}

// Gauge makes a metric that is set.
func (s *Set) Gauge(name, help string, labels ...string) *Family {
	return s.family(name, help, "gauge", labels)
}

// Summary makes a metric of which the sum and the number of observations count.
func (s *Set) Summary(name, help string, labels ...string) *Family {
	return s.family(name, help, "summary", labels)
}

func (s *Set) family(name, help, kind string, labels []string) *Family {
	f := &Family{set: s, name: name, help: help, kind: kind, labels: labels, values: map[key]float64{}}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.families = append(s.families, f)
	return f
}

var escaped = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// shown are values as the labels that a line begins with, each followed by a comma.
func (f *Family) shown(values []string) string {
	var b strings.Builder
	for i, v := range values {
		fmt.Fprintf(&b, `%s="%s",`, f.labels[i], escaped.Replace(v))
	}
	return b.String()
}

// Add adds to the value with these labels.
func (f *Family) Add(n float64, values ...string) {
	f.set.mu.Lock()
	defer f.set.mu.Unlock()
	f.values[key{f.shown(values), ""}] += n
}

// Set changes the value with these labels.
func (f *Family) Set(n float64, values ...string) {
	f.set.mu.Lock()
	defer f.set.mu.Unlock()
	f.values[key{f.shown(values), ""}] = n
}

// Observe adds an observation to a summary.
func (f *Family) Observe(n float64, values ...string) {
	f.set.mu.Lock()
	defer f.set.mu.Unlock()
	labels := f.shown(values)
	f.values[key{labels, "_sum"}] += n
	f.values[key{labels, "_count"}]++
}

// Forget drops all values of which the first labels have these values.
func (f *Family) Forget(values ...string) {
	f.set.mu.Lock()
	defer f.set.mu.Unlock()
	labels := f.shown(values)
	maps.DeleteFunc(f.values, func(k key, _ float64) bool { return strings.HasPrefix(k.labels, labels) })
}

// WriteText writes the set in Prometheus' text format, version 0.0.4.
func (s *Set) WriteText(w io.Writer) error {
	out := bufio.NewWriter(w)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.families {
		fmt.Fprintf(out, "# HELP %s %s\n# TYPE %s %s\n", f.name, f.help, f.name, f.kind)
		keys := slices.SortedFunc(maps.Keys(f.values), func(a, b key) int {
			return strings.Compare(a.labels+a.suffix, b.labels+b.suffix)
		})
		for _, k := range keys {
			labels := strings.TrimSuffix(k.labels, ",")
			if labels != "" {
				labels = "{" + labels + "}"
			}
			fmt.Fprintf(out, "%s%s%s %s\n", f.name, k.suffix, labels, strconv.FormatFloat(f.values[k], 'g', -1, 64))
		}
	}
	return out.Flush()
}
