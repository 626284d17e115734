package hook

import (
	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Attempt is what the journal knows about one hook of a [Run].
type Attempt struct {
	Key             object.Key
	DeleteOnSuccess bool
	Verdict         api.Verdict
}

// IsRecorded reports whether the journal keeps a hook's result. The result of a pre-delete
// hook, such as a backup, is not kept, because it may be too old for the next deletion.
func IsRecorded(phase Phase, k object.Key) bool {
	return phase != PreDelete && hasPods(k)
}

// HasPassed reports whether a resumed apply can skip a hook. peers are all hooks of the phase.
// A temporary object, such as a Role, has passed once all Jobs and Pods among them have.
func HasPassed(phase Phase, h Attempt, peers []Attempt) bool {
	if IsRecorded(phase, h.Key) {
		return h.Verdict == api.VerdictPassed
	}

	hasRecordedPeer := false
	for _, peer := range peers {
		if !IsRecorded(phase, peer.Key) {
			continue
		}
		if peer.Verdict != api.VerdictPassed {
			return false
		}
		hasRecordedPeer = true
	}
	return h.DeleteOnSuccess && hasRecordedPeer
}

// MustRunAgain reports whether a hook that an interrupted apply has left in a state must start
// over. A pre-delete hook that has succeeded must, because its result may be of any age.
func MustRunAgain(phase Phase, k object.Key, state converge.State) bool {
	isStale := state == converge.Done && phase == PreDelete && hasPods(k)
	return state == converge.Failed || isStale
}
