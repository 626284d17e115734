package apply

import (
	"context"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/podstate"
)

// use says that a pod, or a workload that creates pods, refers to an object.
type use struct {
	user object.Key
	// required is set if the pod cannot start without the object.
	required bool
	// ending is set if the plan gives the user a template that does not need the object.
	ending bool
}

// outranks reports whether u is a stronger reason to keep an object than other.
func (u use) outranks(other use) bool {
	rank := func(u use) int {
		switch {
		case u.required && !u.ending:
			return 3
		case u.required:
			return 2
		case u.ending:
			return 1
		}
		return 0
	}
	return rank(u) > rank(other)
}

// isUsable reports whether a pod spec can name an object.
func isUsable(k object.Key) bool {
	return hasKind(k, api.ConfigMap) || hasKind(k, api.Secret) || hasKind(k, api.PersistentVolumeClaim) || hasKind(k, api.ServiceAccount) ||
		k.Kind == "PriorityClass" || k.Kind == "RuntimeClass"
}

// findUses returns the strongest use of each object that is about to be deleted.
// planned are all items of the plan. Workloads that go too are no users, nor are
// the objects in collected, which the garbage collector is about to delete.
func findUses(ctx context.Context, c api.Client, doomed, planned []*item, collected map[object.Key]bool) (map[object.Key]use, error) {
	uses, namespaces := map[object.Key]use{}, map[string]bool{}
	byUID := map[string]*item{}
	var users []object.Object
	for _, it := range slices.Concat(planned, doomed) {
		if it.Action == Delete && isUsable(it.Key) {
			uses[it.Key], namespaces[it.Key.Namespace] = use{}, true
		}
	}
	if len(uses) == 0 {
		return uses, nil
	}
	everywhere := namespaces[""]
	for _, it := range slices.Concat(planned, doomed) {
		if spec, n := workload.ReadPods(it.live); spec != nil {
			byUID[it.live.Meta().UID], namespaces[it.Key.Namespace] = it, namespaces[it.Key.Namespace] || everywhere
			if it.retires || n > 0 && it.Action == Update && replacesPods(it.kind) { // this needs no right to list pods
				users = append(users, it.live)
			}
		}
	}
	owners := map[string]string{} // UIDs of controllers, by UID
	for _, namespace := range slices.Sorted(maps.Keys(namespaces)) {
		for _, kind := range []api.Kind{api.ReplicaSet, api.Job, api.Pod} {
			if namespace == "" || !namespaces[namespace] {
				continue
			}
			objects, err := request.ListVisible(ctx, c, kind, namespace)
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
		var workload *item
		for uid, depth := user.Meta().UID, 0; workload == nil && depth < 3; uid, depth = owners[uid], depth+1 {
			workload = byUID[uid]
		}
		recordUses(uses, user, workload)
	}
	spreadUses(uses, doomed)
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
	return err != nil || !podstate.Ended(p) || hasKind(k, api.PersistentVolumeClaim) && volume.HoldsClaim(p, k.Name)
}

// recordUses notes what user refers to. owner is the item that it belongs to, if any.
func recordUses(uses map[object.Key]use, user object.Object, owner *item) {
	spec, _ := workload.ReadPods(user)
	if spec == nil || owner != nil && !owner.retires && (owner.Action == Delete || owner.Action == Replace) {
		return
	}
	var next []reference.Reference
	u := use{user: user.Key()}
	if owner != nil {
		u.user = owner.Key
		next = reference.List(owner.doc, reference.Pod)
	}
	for _, ref := range reference.List(user, reference.Pod) {
		if !needs(user, ref.Target) {
			continue
		}
		u.required = !ref.Optional
		u.ending = owner != nil && (owner.retires || !owner.doc.IsZero()) && !slices.ContainsFunc(next, func(r reference.Reference) bool { return r.Target == ref.Target && (!r.Optional || ref.Optional) })
		if known, doomed := uses[ref.Target]; doomed && u.outranks(known) {
			uses[ref.Target] = u
		}
	}
}

// spreadUses extends a use to what the used object needs: its namespace, a claim's
// volume, and a ServiceAccount's bindings with their roles.
func spreadUses(uses map[object.Key]use, doomed []*item) {
	extend := func(to, from object.Key) {
		if uses[from].outranks(uses[to]) {
			uses[to] = uses[from]
		}
	}
	for _, it := range doomed {
		switch {
		case api.PersistentVolume.Is(it.live):
			if v, err := api.Decode[corev1.PersistentVolume](it.live); err == nil && v.Spec.ClaimRef != nil {
				extend(it.Key, api.PersistentVolumeClaim.Key(v.Spec.ClaimRef.Namespace, v.Spec.ClaimRef.Name))
			}
		case api.RoleBinding.Is(it.live) || api.ClusterRoleBinding.Is(it.live):
			for _, account := range reference.List(it.live, reference.Subject) {
				// Rights end at once unless their account is merely being replaced.
				if uses[account.Target].ending {
					extend(it.Key, account.Target)
				}
			}
			for _, role := range reference.List(it.live, reference.Role) {
				extend(role.Target, it.Key)
			}
		}
	}
	for _, it := range doomed {
		extend(api.Namespace.Key("", it.Key.Namespace), it.Key)
	}
}
