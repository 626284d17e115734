package alerting

import (
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

func TestPendingAlertFiresAfterClockIsSetBack(t *testing.T) {
	active := []api.Alert{{Labels: map[string]string{LabelAlert: "Down"}}}
	var state State
	for _, offset := range []time.Duration{2 * time.Hour, 0, time.Minute} {
		state, _ = state.Advance(active, time.Minute, time.Unix(0, 0).Add(offset))
	}

	if got := state.List()[0].State; got != api.AlertFiring {
		t.Errorf("the alert is %s, a minute after the clock was corrected", got)
	}
}
