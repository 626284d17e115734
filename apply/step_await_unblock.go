package apply

import (
	"context"
	"fmt"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// unblocker deletes the pods that keep a StatefulSet from its new template.
// Kubernetes waits for such a pod to become ready before it replaces it.
type unblocker struct {
	client   api.Client
	progress func(Progress)
	// tried has the UIDs of the pods so far.
	tried map[string]bool
	// handled has the statuses so far, each of which names a pod.
	handled map[converge.Status]bool
}

func newUnblocker(r *Run) unblocker {
	return unblocker{r.client, r.options.Progress, map[string]bool{}, map[converge.Status]bool{}}
}

// observe acts on the status of an object that is waited for. If it fails, the
// status still names the pod to delete.
func (u unblocker) observe(ctx context.Context, p Progress) {
	if p.Status.Reason != converge.ReasonOutdatedPod || u.handled[p.Status] {
		return
	}
	u.handled[p.Status] = true

	set, err := request.Get(ctx, u.client, p.Key)
	if err != nil || set.IsZero() {
		return
	}
	pods, _ := request.ListVisible(ctx, u.client, api.Pod, p.Key.Namespace)
	for _, pod := range converge.ListBlockingPods(set, converge.View{Objects: pods}) {
		u.deletePod(ctx, pod)
	}
}

func (u unblocker) deletePod(ctx context.Context, pod object.Object) {
	uid := pod.Meta().UID
	if u.tried[uid] {
		return
	}
	u.tried[uid] = true
	status := converge.Status{State: converge.Done, Reason: "Deleted", Message: "deleted, because it blocked the rollout"}
	if err := u.client.Delete(ctx, pod.Key(), uid); request.IsWriteConflict(err) {
		return // its controller was faster
	} else if err != nil {
		status = converge.Status{State: converge.Stuck, Message: fmt.Sprintf("cannot be deleted: %v", err)}
	}
	u.progress(Progress{Key: pod.Key(), Status: status})
}
