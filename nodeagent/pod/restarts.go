package pod

import (
	"strconv"
	"strings"
)

// countRestarts returns the restart count of a container's status.
func (c *container) countRestarts() int32 {
	restarts := c.run - 1 - c.discountedRuns
	if c.resumedAfter > 0 && c.run > c.resumedAfter {
		restarts--
	}
	return int32(max(0, restarts))
}

// discountResume keeps the next start of each container out of its restart count. Runs are still
// numbered in sequence, because each has a log. The last number is the end of the container's ID.
func (m *machine) discountResume() {
	for _, c := range m.containers {
		lastRun, _ := strconv.Atoi(c.id[strings.LastIndex(c.id, "-")+1:]) // 0 if it has never run
		c.discountedRuns = max(0, lastRun-c.run)
		c.run += c.discountedRuns
		c.resumedAfter = c.run
	}
}
