package worker

import (
	"math"
	"os"
	"time"
)

const (
	// wallFactor and minWallTimeout give the default of Options.WallTimeout.
	wallFactor     = 10
	minWallTimeout = 30 * time.Second
	// minCPUInterval is the shortest time between two readings of the CPU time.
	minCPUInterval = 20 * time.Millisecond
)

func defaultWallTimeout(limit time.Duration) time.Duration {
	return max(min(limit, math.MaxInt64/wallFactor)*wallFactor, minWallTimeout)
}

// limitCPUTime ends this process once it and its children have used limit more CPU
// time, unless stop is called first. It never does so before limit has elapsed:
// the garbage collector uses all idle cores, so a machine with many would
// otherwise reach the limit sooner than one with few.
func limitCPUTime(limit time.Duration, isInFallback func() bool) (stop func()) {
	if limit <= 0 {
		return func() {}
	}
	before := readCPUTime()
	stopping := make(chan struct{})
	go func() {
		for left := limit; left > 0; left = limit - (readCPUTime() - before + readDescendantsCPUTime()) {
			select {
			case <-stopping:
				return
			case <-time.After(max(left, min(limit, minCPUInterval))):
			}
		}
		if isInFallback() {
			os.Exit(exitFallbackTime)
		}
		os.Exit(exitTime)
	}()
	// The send is unbuffered, so the process cannot exit in the middle of an answer.
	return func() { stopping <- struct{}{} }
}
