package canary

import (
	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
)

// 'kubectl rollout undo' replaces a Deployment's annotations with those of an old ReplicaSet,
// which has no state or that of an earlier canary. The hold and the heartbeat label stay.

var statePath = fieldpath.MakePathOrDie("metadata", "annotations", api.AnnotationCanaryState)

// isStateForeign reports whether something other than an apply has written the annotation.
func isStateForeign(live object.Object) bool {
	entries, _ := ownership.ReadEntries(live) // without them nothing is known against it

	isForeign := false
	for _, e := range entries {
		if !e.Fields.Has(statePath) {
			continue
		}
		if e.Manager == api.ManagerApply {
			return false
		}
		isForeign = true
	}
	return isForeign
}

// Recover returns s unless it is lost. Otherwise it returns the latest copy that fits the
// Deployment's ReplicaSets: the controller copies all annotations to that of the new pods.
func (s *State) Recover(sets []*appsv1.ReplicaSet) *State {
	if !s.Lost {
		return s
	}

	var latest *State
	for _, set := range sets {
		copied := parseState(set.Annotations[api.AnnotationCanaryState])
		if copied == nil || copied.Stable == set.Name || !isRunning(findNamedSet(sets, copied.Stable)) {
			continue
		}
		if latest == nil || copied.Since.After(latest.Since) {
			latest = copied
			latest.Tested = set.Name
		}
	}
	if latest != nil {
		return latest
	}

	// No copy is left. The next apply restores the saved fields.
	for _, set := range sets {
		if isRunning(set) && int64(set.Spec.MinReadySeconds) != holdSeconds {
			return &State{Stable: set.Name}
		}
	}
	return &State{}
}

func isRunning(set *appsv1.ReplicaSet) bool { return set != nil && *set.Spec.Replicas > 0 }
