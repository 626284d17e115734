package consensus

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// transferTime is how long a transfer of leadership may refuse proposals.
const transferTime = 10 * time.Second

var errTransferStuck = errors.New("leadership transfer is still in progress")

// transferWatch notices a transfer of leadership that never ends. When one is
// interrupted, raft v1.8.0 can keep the mark that one is under way, and then the
// server refuses every proposal whenever it leads (hashicorp/raft issue 696): only a
// restart helps.
type transferWatch struct {
	since atomic.Int64 // of the first refusal in a row, in nanoseconds; 0 for none
}

// stuck takes the outcome of each proposal, and says whether the server must stop.
func (w *transferWatch) stuck(err error, now time.Time) bool {
	if !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
		w.since.Store(0)
		return false
	}
	if w.since.CompareAndSwap(0, now.UnixNano()) {
		return false
	}
	return now.Sub(time.Unix(0, w.since.Load())) > transferTime
}
