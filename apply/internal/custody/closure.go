package custody

import (
	"cmp"
	"slices"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// Holder is a ServiceInstance or a Dependency, with the objects that exist for as long as it does.
type Holder struct {
	Object      object.Object
	Provisioned []api.ProvisionedObject
}

// ClosureChange lists the objects that come and go with one instance.
type ClosureChange struct {
	// Holder is the instance's ServiceInstance, or else the first of its Dependencies.
	Instance, Holder object.Key
	Added, Released  []api.ProvisionedObject
}

// CompareClosures lists each object once, and only if it gains its first holder or loses its last.
// The versions must also have the Dependencies that hold nothing.
func CompareClosures(before, after []Holder) (changes []ClosureChange) {
	find := func(h Holder) *ClosureChange {
		instance := access.ReadInstanceKey(h.Object)
		i := slices.IndexFunc(changes, func(c ClosureChange) bool { return c.Instance == instance })
		if i < 0 {
			i = len(changes)
			changes = append(changes, ClosureChange{Instance: instance, Holder: h.Object.Key()})
		}
		return &changes[i]
	}

	for _, h := range subtractHolders(before, after) {
		c := find(h)
		c.Released = append(c.Released, h.Provisioned...)
		if isReplaced(c.Instance, before, after) {
			c.Released = access.RetainClaims(c.Released)
		}
	}
	for _, h := range subtractHolders(after, before) {
		c := find(h)
		c.Added = append(c.Added, h.Provisioned...)
	}
	return changes
}

// subtractHolders returns the holders of a with only the objects that no holder of b has.
func subtractHolders(a, b []Holder) (rest []Holder) {
	isListed := map[object.Key]bool{}
	for _, h := range b {
		for _, o := range h.Provisioned {
			isListed[o.Key(h.Object.Namespace())] = true
		}
	}

	namedFirst := func(x, y Holder) int { return cmp.Compare(y.Object.Kind(), x.Object.Kind()) }
	for _, h := range slices.SortedStableFunc(slices.Values(a), namedFirst) {
		var own []api.ProvisionedObject
		for _, o := range h.Provisioned {
			if k := o.Key(h.Object.Namespace()); !isListed[k] {
				isListed[k] = true
				own = append(own, o)
			}
		}

		if len(own) > 0 {
			rest = append(rest, Holder{Object: h.Object, Provisioned: own})
		}
	}
	return rest
}

// isReplaced reports whether all consumers of an instance move to other providers. Only then is
// it certain that the last consumer does, for which the server retains the data.
func isReplaced(instance object.Key, before, after []Holder) (hasConsumers bool) {
	for _, h := range before {
		was := render.DecodeDependency(h.Object)
		if access.InstanceKey(was) != instance {
			continue
		}

		i := slices.IndexFunc(after, func(next Holder) bool { return next.Object.Key() == h.Object.Key() })
		if i < 0 || !access.KeepsOldData(was, render.DecodeDependency(after[i].Object)) {
			return false
		}
		hasConsumers = true
	}
	return hasConsumers
}

// NameDependency returns the holder as "namespace/name" if it is a Dependency, and otherwise "".
func (c ClosureChange) NameDependency() string {
	if c.Holder == c.Instance {
		return ""
	}
	return FormatName(c.Holder)
}

// FormatName returns "namespace/name".
func FormatName(k object.Key) string { return k.Namespace + "/" + k.Name }
