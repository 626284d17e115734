package apply

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/custody"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/object"
)

// ProviderChange says that another server will serve a Dependency on a class. Writ moves
// no data between them.
type ProviderChange struct {
	// Dependency identifies the Dependency as "namespace/name".
	Dependency string `json:"dependency"`
	// Old and New describe the providers.
	Old string `json:"old"`
	New string `json:"new"`
	// DeletesData says that the old provider's data is deleted with its last consumer.
	DeletesData bool `json:"deletesData,omitempty"`
}

// Describe returns a phrase that follows the name of the Dependency.
func (c ProviderChange) Describe() string {
	fate := "the old data is kept"
	if c.DeletesData {
		fate = "the old data is deleted with its last consumer"
	}
	return fmt.Sprintf("moves from %s to %s; data does not move, and %s", c.Old, c.New, fate)
}

// CompareProviders returns the change of provider between two versions of a Dependency,
// or of the Secret that it is compiled to for Kubernetes. It is nil if there is none.
func CompareProviders(before, after object.Object) *ProviderChange {
	old, next := custody.DescribeProvider(before), custody.DescribeProvider(after)
	if old == "" || next == "" || old == next {
		return nil
	}

	change := &ProviderChange{Dependency: after.Namespace() + "/" + lower.TrimBindingPrefix(after), Old: old, New: next}
	if was := findDependency(before); was != nil {
		change.DeletesData = was.Spec.DeletionPolicy == "delete" && !keepsOldData(before, after)
	}
	return change
}

// keepsOldData is access.KeepsOldData for any two objects, which may be zero.
func keepsOldData(before, after object.Object) bool {
	return access.KeepsOldData(findDependency(before), findDependency(after))
}

func (p *planner) listProviderChanges(plan *Plan) (changes []ProviderChange) {
	for _, it := range p.items {
		change := CompareProviders(it.live, it.doc)
		if change == nil || !it.Action.isWrite() {
			continue
		}

		change.DeletesData = change.DeletesData || slices.ContainsFunc(p.items, func(data *item) bool {
			if instance := access.ReadInstanceKey(it.live); instance.Name != "" {
				return access.ReadInstanceKey(data.live) == instance && len(plan.listReleasedClaims(data.Key)) > 0
			}
			return data.Action == Delete && lower.HoldsDataOf(data.live, it.live)
		})
		changes = append(changes, *change)
	}
	return changes
}

// findProviderChange returns a change of provider for a workload, or nil.
func (p *planner) findProviderChange(consumer object.Key) *ProviderChange {
	for _, it := range p.items {
		if change := CompareProviders(it.live, it.doc); change != nil && givesAccessTo(it.doc, consumer) {
			return change
		}
	}
	return nil
}

// isReplacedByProvider reports whether o holds data of an instance whose consumer moves to
// another provider.
func (p *planner) isReplacedByProvider(o object.Object) bool {
	return lower.FindDataOwner(o) != "" && slices.ContainsFunc(p.items, func(it *item) bool {
		if it.doc.IsZero() {
			return false
		}
		wasServed := lower.HoldsDataOf(o, it.live) || lower.HoldsDataOf(o, it.previous)
		hasMoved := lower.IsExistingBinding(it.doc) || !lower.HoldsDataOf(o, it.doc)
		return wasServed && hasMoved || isResourceOf(o, it.live) || isResourceOf(o, it.previous)
	})
}

// isResourceOf reports whether an operator makes the provider of a binding from o.
func isResourceOf(o, binding object.Object) bool {
	if binding.IsZero() {
		return false
	}
	login, _ := (&item{doc: binding, Key: binding.Key()}).findLogin()
	return slices.Contains(login.Resources, o.Key())
}

func (p *Plan) printProviders(out *printer) {
	if len(p.ProviderChanges) > 0 {
		out.line("", "providers:")
	}
	for _, c := range p.ProviderChanges {
		out.line(red, "  ! %s %s", c.Dependency, c.Describe())
	}
}
