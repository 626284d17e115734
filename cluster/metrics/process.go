package metrics

import (
	"bytes"
	"os"
	"runtime"
	runtimemetrics "runtime/metrics"
	"strconv"
	"time"
)

var started = time.Now()

// Process is what there is to know of this process now, by the names that are
// usual.
func Process() *Set {
	var s Set
	s.Gauge("process_start_time_seconds", "Start time of the process in seconds since the Unix epoch.").Set(float64(started.Unix()))
	s.Gauge("go_goroutines", "Number of goroutines.").Set(float64(runtime.NumGoroutine()))
	sample := []runtimemetrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	runtimemetrics.Read(sample)
	s.Gauge("go_memstats_heap_alloc_bytes", "Bytes allocated to heap objects.").Set(float64(sample[0].Value.Uint64()))
	// Only Linux tells it like this.
	if b, err := os.ReadFile("/proc/self/statm"); err == nil {
		if f := bytes.Fields(b); len(f) > 1 {
			if pages, err := strconv.Atoi(string(f[1])); err == nil {
				s.Gauge("process_resident_memory_bytes", "Resident memory size in bytes.").Set(float64(pages * os.Getpagesize()))
			}
		}
	}
	return &s
}
