package diagnose

import (
	"time"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/cluster/object"
)

// DescribeCanary returns the step and state of a live Deployment's canary, or "" if it has none.
// isAbandoned says that no apply is evaluating it at now.
func DescribeCanary(live object.Object, now time.Time) (description string, isAbandoned bool) {
	return canary.Describe(live), canary.IsAbandoned(live, now)
}
