package deploy

import (
	"fmt"
	"time"
)

// Revision returns the revision that 'writ history' shows for the change. It follows Commit.
func (c *Change) Revision() int64 {
	if c.result == nil {
		return 0
	}
	return c.result.Current
}

// printSuccess prints the last line of an apply that has passed all its stages.
func (c *Change) printSuccess() {
	elapsed := time.Since(c.began).Round(time.Millisecond)
	if c.options.NoWait {
		fmt.Fprintf(c.ui.Err, "applied after %s, at revision %d; readiness was not checked\n", elapsed, c.Revision())
		return
	}
	fmt.Fprintf(c.ui.Err, "%s after %s, at revision %d\n", c.describeReadiness(), elapsed, c.Revision())
}

func (c *Change) describeReadiness() string {
	switch r := c.result; {
	case r.Lag != nil:
		return "ready, but not on every node,"
	case len(r.Unconfirmed) > 0:
		return "ready, but with unconfirmed files,"
	case len(r.Unverified) > 0:
		return fmt.Sprintf("ready, but %d not verified,", len(r.Unverified))
	}
	return "all ready"
}
