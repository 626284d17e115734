package worker

import (
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	// largeHeap is the size below which a collection costs more than it frees: a program's
	// first allocations are mostly files and syntax trees, which stay live.
	largeHeap = 64 << 20
	// heapInterval is the time between two readings of the heap's size.
	heapInterval = 5 * time.Millisecond
)

// paceCollector waits for largeProgram, suspends garbage collection until the heap is large,
// and then sets largeProgramGOGC. The memory limit applies throughout.
func paceCollector() (restore func()) {
	stop := make(chan struct{})
	stopped := make(chan struct{})

	sleep := func(d time.Duration) bool {
		select {
		case <-time.After(d):
			return true
		case <-stop:
			return false
		}
	}

	go func() {
		defer close(stopped)
		if !sleep(largeProgram) {
			return
		}

		previous := debug.SetGCPercent(-1)
		defer debug.SetGCPercent(previous)

		for readHeapSize() < largeHeap {
			if !sleep(heapInterval) {
				return
			}
		}

		debug.SetGCPercent(largeProgramGOGC)
		<-stop
	}()

	return func() {
		close(stop)
		<-stopped
	}
}

func readHeapSize() uint64 {
	samples := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64()
}
