// Package usage finds out what still depends on an object that is about to be deleted. A plan asks
// that, and the commit that deletes the object asks again.
package usage

import (
	"context"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/podstate"
)

// Object is an object of a plan.
type Object struct {
	Key    object.Key
	Action plan.Action
	Kind   api.Kind
	// Live is zero for a new object, and Document for a pruned one.
	Live, Document object.Object
	// Retires says that a pruned workload serves until the release is ready.
	Retires bool
	// IsTerminating says that its deletion has begun.
	IsTerminating bool
}

// Use says that a pod, or a workload that creates pods, refers to an object.
type Use struct {
	User object.Key
	// IsRequired is set if the pod cannot start without the object.
	IsRequired bool
	// IsEnding is set if the plan gives the user a template that does not need the object.
	IsEnding bool
}

// outranks reports whether u is a stronger reason to keep an object than other.
func (u Use) outranks(other Use) bool {
	rank := func(u Use) int {
		switch {
		case u.IsRequired && !u.IsEnding:
			return 3
		case u.IsRequired:
			return 2
		case u.IsEnding:
			return 1
		}
		return 0
	}
	return rank(u) > rank(other)
}

// IsUsable reports whether a pod spec can name an object.
func IsUsable(k object.Key) bool {
	return manifest.HasKind(k, api.ConfigMap) || manifest.HasKind(k, api.Secret) || manifest.HasKind(k, api.PersistentVolumeClaim) || manifest.HasKind(k, api.ServiceAccount) ||
		k.Kind == "PriorityClass" || k.Kind == "RuntimeClass"
}

// Find returns the strongest use of each object that a plan deletes. Workloads that go too are no
// users, nor are the objects in collected, which the garbage collector is about to delete.
func Find(ctx context.Context, cluster *state.Snapshot, planned []*Object, collected map[object.Key]bool) (map[object.Key]Use, error) {
	uses, namespaces := map[object.Key]Use{}, map[string]bool{}
	byUID := map[string]*Object{}
	var users []object.Object
	for _, it := range planned {
		if it.Action == plan.Delete && IsUsable(it.Key) {
			uses[it.Key], namespaces[it.Key.Namespace] = Use{}, true
		}
	}
	if len(uses) == 0 {
		return uses, nil
	}
	everywhere := namespaces[""]
	for _, it := range planned {
		if spec, n := workload.ReadPods(it.Live); spec != nil {
			byUID[it.Live.Meta().UID], namespaces[it.Key.Namespace] = it, namespaces[it.Key.Namespace] || everywhere
			if it.Retires || n > 0 && (it.Action == plan.Update || it.Action == plan.Replace) && manifest.ReplacesPods(it.Kind) { // this needs no right to list pods
				users = append(users, it.Live)
			}
		}
	}
	owners := map[string]string{} // UIDs of controllers, by UID
	for _, namespace := range slices.Sorted(maps.Keys(namespaces)) {
		for _, kind := range []api.Kind{api.ReplicaSet, api.Job, api.Pod} {
			if namespace == "" || !namespaces[namespace] {
				continue
			}
			objects, err := cluster.List(ctx, kind, namespace)
			if err != nil {
				return nil, err
			}
			for _, o := range objects {
				if owner := o.Controller(); owner != nil {
					owners[o.Meta().UID] = owner.UID
				}
				if isServing(o) && !collected[o.Key()] {
					users = append(users, o)
				}
			}
		}
	}
	for _, user := range users {
		var workload *Object
		for uid, depth := user.Meta().UID, 0; workload == nil && depth < 3; uid, depth = owners[uid], depth+1 {
			workload = byUID[uid]
		}
		recordUses(uses, user, workload)
	}
	spreadUses(uses, slices.DeleteFunc(slices.Clone(planned), func(it *Object) bool { return !it.Document.IsZero() }))
	return uses, nil
}

// isServing reports whether o is a pod that is not being deleted, or a ReplicaSet that wants pods.
func isServing(o object.Object) bool {
	switch {
	case o.Meta().DeletionTimestamp != "":
	case api.Pod.Is(o):
		return true
	case api.ReplicaSet.Is(o):
		r, err := api.Decode[appsv1.ReplicaSet](o)
		return err == nil && (r.Spec.Replicas == nil || *r.Spec.Replicas > 0)
	}
	return false
}

// needs reports whether a reference still counts. A pod that has ended needs nothing,
// but it blocks the deletion of its claims.
func needs(user object.Object, k object.Key) bool {
	if !api.Pod.Is(user) {
		return true
	}
	p, err := api.Decode[corev1.Pod](user)
	return err != nil || !podstate.Ended(p) || manifest.HasKind(k, api.PersistentVolumeClaim) && volume.HoldsClaim(p, k.Name)
}

// recordUses notes what user refers to. owner is the item that it belongs to, if any.
func recordUses(uses map[object.Key]Use, user object.Object, owner *Object) {
	spec, _ := workload.ReadPods(user)
	if spec == nil || owner != nil && !owner.Retires && owner.Action == plan.Delete {
		return
	}
	var next []reference.Reference
	u := Use{User: user.Key()}
	if owner != nil {
		u.User = owner.Key
		next = reference.List(owner.Document, reference.Pod)
	}
	for _, ref := range reference.List(user, reference.Pod) {
		if !needs(user, ref.Target) {
			continue
		}
		u.IsRequired = !ref.Optional
		u.IsEnding = owner != nil && (owner.Retires || !owner.Document.IsZero()) && !slices.ContainsFunc(next, func(r reference.Reference) bool { return r.Target == ref.Target && (!r.Optional || ref.Optional) })
		if known, doomed := uses[ref.Target]; doomed && u.outranks(known) {
			uses[ref.Target] = u
		}
	}
}

// spreadUses extends a use to what the used object needs: its namespace, a claim's
// volume, and a ServiceAccount's bindings with their roles.
func spreadUses(uses map[object.Key]Use, doomed []*Object) {
	extend := func(to, from object.Key) {
		if uses[from].outranks(uses[to]) {
			uses[to] = uses[from]
		}
	}
	for _, it := range doomed {
		switch {
		case api.PersistentVolume.Is(it.Live):
			if v, err := api.Decode[corev1.PersistentVolume](it.Live); err == nil && v.Spec.ClaimRef != nil {
				extend(it.Key, api.PersistentVolumeClaim.Key(v.Spec.ClaimRef.Namespace, v.Spec.ClaimRef.Name))
			}
		case api.RoleBinding.Is(it.Live) || api.ClusterRoleBinding.Is(it.Live):
			for _, account := range reference.List(it.Live, reference.Subject) {
				// Rights end at once unless their account is merely being replaced.
				if uses[account.Target].IsEnding {
					extend(it.Key, account.Target)
				}
			}
			for _, role := range reference.List(it.Live, reference.Role) {
				extend(role.Target, it.Key)
			}
		}
	}
	for _, it := range doomed {
		extend(api.Namespace.Key("", it.Key.Namespace), it.Key)
	}
}

// AddHook notes what the next run of a hook needs.
func AddHook(uses map[object.Key]Use, hook object.Object) { recordUses(uses, hook, nil) }
