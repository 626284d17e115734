package canary

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	heartbeatInterval = 10 * time.Second
	// MaxSilence is how long a canary may go without a heartbeat.
	MaxSilence = 40 * time.Second
)

func addHeartbeat(doc map[string]any) (object.Object, error) {
	now := strconv.FormatInt(time.Now().Unix(), 10)
	if err := unstructured.SetNestedField(doc, now, "metadata", "labels", api.LabelCanaryHeartbeat); err != nil {
		return object.Object{}, err
	}
	return object.FromTree(doc)
}

// ReadHeartbeat returns the time of the last heartbeat. Older clients write none.
func ReadHeartbeat(live object.Object) (time.Time, bool) {
	seconds, err := strconv.ParseInt(live.Meta().Labels[api.LabelCanaryHeartbeat], 10, 64)
	return time.Unix(seconds, 0), err == nil
}

// IsHeartbeatDue reports whether it is time for WriteHeartbeat.
func IsHeartbeatDue(live object.Object) bool {
	last, _ := ReadHeartbeat(live)
	return time.Since(last).Abs() >= heartbeatInterval
}

// WriteHeartbeat changes nothing but the heartbeat of a held Deployment.
func WriteHeartbeat(ctx context.Context, c api.Client, live object.Object) (object.Object, error) {
	owned, _, err := extractOwned(live)
	if err != nil {
		return live, err
	}
	doc, err := addHeartbeat(owned)
	if err != nil {
		return live, err
	}
	return write(ctx, c, live, doc, nil)
}

// ErrNoOldPods says that a held Deployment cannot be restored.
var ErrNoOldPods = errors.New("the ReplicaSet of the old pods is gone")

// PlanEnd returns the apply that takes a Deployment with a State back to its old pods.
func PlanEnd(ctx context.Context, c api.Client, live object.Object) (object.Object, *api.FieldTransfer, error) {
	sets, err := ListSets(ctx, c, live)
	if err != nil {
		return live, nil, err
	}
	held := ReadState(live).Recover(sets)
	stable := findNamedSet(sets, held.Stable)
	if stable == nil {
		return live, nil, fmt.Errorf("%w: %s", ErrNoOldPods, held.Stable)
	}

	doc, err := Restore(live, held, stable)
	if err != nil {
		return live, nil, err
	}

	// After an undo, kubectl owns what the canary had changed.
	var reverted []diff.Change
	if tested := findNamedSet(sets, held.Tested); tested != nil && ReadState(live).Lost {
		if reverted, err = CompareTemplate(tested, live); err != nil {
			return live, nil, err
		}
	}
	transfer, err := TakeAdditions(live, doc, reverted)
	return doc, transfer, err
}

// End does what PlanEnd returns. It does not write the release.
func End(ctx context.Context, c api.Client, live object.Object) (object.Object, error) {
	doc, transfer, err := PlanEnd(ctx, c, live)
	if err != nil {
		return live, err
	}
	return write(ctx, c, live, doc, transfer)
}

// write applies doc, unless live has changed.
func write(ctx context.Context, c api.Client, live, doc object.Object, transfer *api.FieldTransfer) (object.Object, error) {
	result, err := c.Transact(ctx, api.Transaction{Operations: []api.Operation{{
		Action: api.ActionApply, Object: doc, FieldManager: api.ManagerApply, Force: true, Transfer: transfer,
		UID: live.Meta().UID, ResourceVersion: live.Meta().ResourceVersion, Planned: live,
	}}})
	if err != nil {
		return live, err
	}
	if len(result.Objects) != 1 {
		return live, fmt.Errorf("the server answered one operation with %d objects", len(result.Objects))
	}
	return result.Objects[0], nil
}
