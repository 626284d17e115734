package health

import (
	"fmt"
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

// maxSkewSeconds is how far a clock may differ from the leader's.
const maxSkewSeconds = 5

// checkClocks compares every clock with the leader's or, without one, with the answering server's.
func checkClocks(r *Report, f Facts) {
	s := f.Servers
	reference, base := "server "+s.Server, api.ClockOffset{}
	for _, m := range s.Members {
		if m.ID == s.Leader && m.Clock != nil {
			reference, base = "server "+m.Address, *m.Clock
		}
	}
	rebase := func(c *api.ClockOffset) api.ClockOffset {
		return api.ClockOffset{MinSeconds: c.MinSeconds - base.MaxSeconds, MaxSeconds: c.MaxSeconds - base.MinSeconds}
	}
	for _, m := range s.Members {
		if m.Clock != nil && m.ID != s.Leader {
			checkClock(r, nameServer(m), reference, rebase(m.Clock))
		}
	}
	for _, n := range r.Nodes {
		if n.Agent != nil && n.Agent.Clock != nil {
			checkClock(r, nameNode(n.Name), reference, *n.Agent.Clock)
		}
	}

	if f.IsOnServer || s.CallerClock == nil {
		return
	}
	checkClock(r, subject{text: "this machine"}, reference, rebase(s.CallerClock))
}

// checkClock reports only the skew that the round trip cannot explain.
func checkClock(r *Report, about subject, reference string, c api.ClockOffset) {
	skew, direction := c.MinSeconds, "ahead of"
	if c.MaxSeconds < 0 {
		skew, direction = -c.MaxSeconds, "behind"
	}
	if skew > maxSkewSeconds {
		const longest = 200 * 365 * day // a time.Duration overflows beyond 292 years
		amount := formatDuration(time.Duration(min(skew, longest.Seconds())) * time.Second)
		r.report("ClockSkew", about, fmt.Sprintf("its clock is %s %s that of %s", amount, direction, reference),
			"synchronize both clocks, such as with 'timedatectl set-ntp true'")
	} else if c.MaxSeconds-c.MinSeconds > 2*maxSkewSeconds {
		r.AddUnchecked(Clocks, "clock of "+about.text, "the answer took too long for a comparison; try again")
		r.markUnknown(about, "ClockSkew")
	}
}
