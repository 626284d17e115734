package registry

import (
	"encoding/json"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// hooks are the steps of a write that differ by kind. Rules that need nothing
// but the object are in cluster/admission. Nil functions are skipped.
type hooks struct {
	// initialPhase is the status.phase of a new object.
	initialPhase string
	// prepare completes a new object before defaulting.
	prepare func(t *tx, tree map[string]any) error
	// carry copies server-set fields that an update omits from the live object.
	carry func(t *tx, tree, was map[string]any)
	// validate applies rules that read other objects. old is zero on create.
	validate func(t *tx, o, old object.Object) error
	// allocate sets fields such as addresses after validation, and release frees them on removal.
	allocate func(t *tx, k api.Kind, next, live object.Object, tree map[string]any) error
	release  func(t *tx, uid string, tree map[string]any)
	// held reports whether a terminating object without finalizers must stay.
	held func(t *tx, tree map[string]any) bool
	// status stages a status that the registry computes.
	status func(t *tx, o object.Object) error
}

// findHooks is the table of per-kind behaviour. It is a switch because a map
// of methods that use it would be an initialization cycle.
func findHooks(group, kind string) hooks {
	is := func(k *api.Kind) bool { return k.Kind == kind && k.Group == group }
	switch {
	case is(&api.Pod):
		return hooks{initialPhase: "Pending", prepare: (*tx).preparePod, carry: (*tx).carryPod, validate: (*tx).authorizePod, allocate: (*tx).allocatePod, release: (*tx).releasePod, held: (*tx).isPodStopping}
	case is(&api.Service):
		return hooks{carry: (*tx).carryService, allocate: (*tx).allocateService, release: (*tx).releaseService}
	case is(&api.Node):
		return hooks{prepare: (*tx).prepareNode, carry: (*tx).carryNode, allocate: (*tx).allocateNode, release: (*tx).retireNode}
	case is(&api.Namespace):
		return hooks{initialPhase: "Active", prepare: (*tx).prepareNamespace, carry: (*tx).carryNamespace, validate: (*tx).authorizeOrigin, held: (*tx).isNamespaceInUse, status: (*tx).remains}
	case is(&api.StatefulSet):
		return hooks{prepare: (*tx).keepReplacedClaims}
	case is(&api.ControllerRevision):
		return hooks{validate: (*tx).authorizeRevision}
	case is(&api.Job):
		return hooks{prepare: func(_ *tx, tree map[string]any) error { return selectPods(tree) }, validate: (*tx).authorizeJob}
	case is(&api.ReplicaSet):
		return hooks{validate: (*tx).authorizeTemplate}
	case is(&api.PriorityClass):
		return hooks{validate: (*tx).oneDefault}
	case is(&api.AdmissionPolicy):
		return hooks{status: (*tx).typeCheck}
	case is(&api.DisruptionBudget):
		return hooks{status: (*tx).disruptions}
	case is(&api.PersistentVolumeClaim):
		return hooks{initialPhase: "Pending", prepare: (*tx).prepareClaim, carry: (*tx).carryClaim, validate: (*tx).validateClaim}
	case is(&api.PersistentVolume):
		return hooks{initialPhase: "Pending", prepare: (*tx).prepareVolume, carry: (*tx).carryVolume, validate: (*tx).restrictNodeVolumeUpdate}
	case is(&api.DependencyKind):
		return hooks{carry: (*tx).dropTargetDefaults}
	case is(&api.BindingKind):
		return hooks{prepare: func(t *tx, _ map[string]any) error { t.ensureSeed(); return nil }}
	case is(&api.SourceKind):
		return hooks{allocate: (*tx).recordSourceAuthor}
	case is(&api.WorkflowKind):
		return hooks{validate: (*tx).authorizeWorkflow}
	case is(&api.LoginKind):
		return hooks{validate: (*tx).authorizeLogin}
	case is(&api.Ingress):
		return hooks{prepare: (*tx).setDefaultIngressClass, carry: (*tx).carryIngress, validate: (*tx).warnOfMissingPasswords}
	case is(&api.RevisionKind):
		return hooks{allocate: (*tx).recordRevisionAuthor, carry: carryAnnotation(api.AnnotationAuthor)}
	}
	return hooks{}
}

// carrySpecFields copies the named spec fields from was where tree omits them.
func carrySpecFields(tree, was map[string]any, names ...string) {
	spec := child(tree, "spec")
	for _, name := range names {
		if spec[name] == nil {
			copyField(spec, child(was, "spec"), name)
		}
	}
}

// carryAnnotation returns a hook that keeps an annotation which an update omits.
func carryAnnotation(name string) func(t *tx, tree, was map[string]any) {
	return func(_ *tx, tree, was map[string]any) {
		if old, _ := metadata(was)["annotations"].(map[string]any); old[name] != nil {
			if annotations := child(metadata(tree), "annotations"); annotations[name] == nil {
				annotations[name] = old[name]
			}
		}
	}
}

func (t *tx) carryPod(tree, was map[string]any) {
	carrySpecFields(tree, was, "priority", "preemptionPolicy", "priorityClassName")
	carryTokenVolume(child(tree, "spec"), child(was, "spec"))
}

func (t *tx) prepareNode(tree map[string]any) error { return t.recordJoinedNode(treeName(tree)) }

func (t *tx) carryNode(tree, was map[string]any) { carrySpecFields(tree, was, "podCIDR", "podCIDRs") }

func (t *tx) isPodStopping(tree map[string]any) bool {
	grace, ok := metadata(tree)["deletionGracePeriodSeconds"].(json.Number)
	return ok && grace != "0"
}
