package restoreplan

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/backuprecord"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// isDerived reports whether the cluster creates an object by itself, or needs no old copy of it.
func isDerived(item Item, all []Item) bool {
	o := item.Saved
	if item.Kind.System || isKind(o, api.EventKind, api.Lease) {
		return true
	}
	if api.PersistentVolumeClaim.Is(o) || api.RevisionKind.Is(o) {
		return false
	}

	isRootCA := api.ConfigMap.Is(o) && o.Name() == "kube-root-ca.crt"
	if isRootCA || backuprecord.IsRecord(o.Key()) || isProvisioned(o) {
		return true
	}

	// An operator may not be able to create its objects again, as with a random password.
	if owner := o.Controller(); owner != nil {
		isOwner := func(k api.Kind) bool { return k.Kind == owner.Kind && k.APIVersion() == owner.APIVersion }
		return slices.ContainsFunc(api.Kinds, isOwner)
	}

	return api.Endpoints.Is(o) && slices.ContainsFunc(all, func(other Item) bool {
		if !api.Service.Is(other.Saved) || other.Saved.Name() != o.Name() {
			return false
		}
		service, err := api.Decode[corev1.Service](other.Saved)
		return err == nil && len(service.Spec.Selector) > 0
	})
}

func isProvisioned(o object.Object) bool {
	managers := reference.Node{Value: o.Tree()}.Texts("metadata.managedFields.manager")
	return slices.Contains(managers, api.ManagerProvisioner) && !slices.Contains(managers, api.ManagerApply)
}

// explainExclusion says why an object is not restored, or returns "". live may be zero.
func explainExclusion(item Item, live object.Object) string {
	o := item.Saved
	switch {
	case o.Meta().DeletionTimestamp != "":
		return "it was being deleted"
	case isKind(o, api.Node, api.PersistentVolume):
		return "it describes a machine; join the node, or restore the claim"
	case api.LoginKind.Is(o):
		return "its credential cannot be revived; use 'writ login create'"
	case runsOnce(o) && !item.IsNamed:
		return "it may have run already, but its project's next apply runs it again; name it with --object to restore it as held work"
	case o.Meta().Annotations[api.AnnotationCanaryState] != "":
		return "its canary was still running; apply its project, or use another backup"
	case !live.IsZero() && live.Meta().Annotations[api.AnnotationCanaryState] != "":
		return "its canary is running; wait for that"
	case !live.IsZero() && live.Meta().DeletionTimestamp != "":
		return "it is being deleted; wait until it is gone"
	}
	return ""
}

// isLeftAlone reports whether an object that exists keeps its state.
func isLeftAlone(o object.Object) bool {
	return isKind(o, api.PersistentVolumeClaim, api.ReleaseKind, api.RevisionKind, api.Job, api.Pod)
}

func runsOnce(o object.Object) bool {
	if !api.Pod.Is(o) {
		return api.Job.Is(o)
	}

	pod, err := api.Decode[corev1.Pod](o)
	return err != nil || pod.Spec.RestartPolicy != corev1.RestartPolicyAlways
}

func isKind(o object.Object, kinds ...api.Kind) bool {
	return slices.ContainsFunc(kinds, func(k api.Kind) bool { return k.Is(o) })
}

// rank orders the writes: what others need first, and last the quotas, which were not
// necessarily met, and the releases, which list the others, with their history.
func rank(o object.Object) int {
	switch {
	case isKind(o, api.Namespace, api.Definition):
		return 0
	case isKind(o, api.ServiceAccount, api.Role, api.ClusterRole, api.Secret, api.ConfigMap, api.Service, api.PersistentVolumeClaim):
		return 1
	case isKind(o, api.DependencyKind, api.WorkflowKind, api.MonitorKind):
		return 3
	case isKind(o, api.ResourceQuota, api.LimitRange):
		return 4
	case api.ReleaseKind.Is(o):
		return 5
	case api.RevisionKind.Is(o):
		return 6
	}
	return 2
}
