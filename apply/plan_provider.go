package apply

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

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
	old, next := describeProvider(before), describeProvider(after)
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

// describeProvider returns "" for an object without a provider.
func describeProvider(o object.Object) string {
	if o.IsZero() {
		return ""
	}
	if entries := lower.ReadBindingEntries(o); entries != nil {
		return formatAddress(entries["host"], entries["port"], entries)
	}

	d := findDependency(o)
	if d == nil || d.Spec.NameClass() == "" {
		return ""
	}

	target, service := d.Spec.Target, d.TargetService()
	switch {
	case target.External != nil:
		host := cmp.Or(target.External.Host, strings.TrimSuffix(target.External.CIDR, "/32"))
		return formatAddress(host, strings.Trim(fmt.Sprint(target.External.Ports), "[]"), d.Spec.Binding.Entries)
	case target.Service != nil:
		host := "Service " + cmp.Or(service.Namespace, d.Namespace) + "/" + service.Name
		return formatAddress(host, strings.Trim(fmt.Sprint(service.Ports), "[]"), d.Spec.Binding.Entries)
	case target.Provisions():
		return "the provisioned " + target.Class + " instance " + service.Name
	case target.Offer != nil:
		return "Offer " + service.Namespace + "/" + service.Name
	}
	return "any Offer of class " + target.Class
}

// formatAddress names a server, and the part of it that a consumer uses.
func formatAddress(host, port string, entries map[string]string) string {
	address := strings.TrimSuffix(host+":"+port, ":")
	return strings.TrimSuffix(address+"/"+cmp.Or(entries["database"], entries["bucket"]), "/")
}

func (p *planner) listProviderChanges() (changes []ProviderChange) {
	for _, it := range p.items {
		change := CompareProviders(it.live, it.doc)
		if change == nil || !it.Action.isWrite() {
			continue
		}

		change.DeletesData = change.DeletesData || slices.ContainsFunc(p.items, func(data *item) bool {
			return data.Action == Delete && lower.HoldsDataOf(data.live, it.live)
		})
		changes = append(changes, *change)
	}
	return changes
}

// DescribeRenamedInstance covers the change of provider that a new name causes: one
// Dependency on an instance is removed, and one on another instance of that class is added.
// It returns a phrase that follows the name of the added one, or "" for any other object.
func DescribeRenamedInstance(added object.Object, removed []object.Object) string {
	class := nameInstanceClass(added)
	if class == "" {
		return ""
	}

	var names []string
	for _, old := range removed {
		if old.Namespace() != added.Namespace() || nameInstanceClass(old) != class {
			continue
		}
		if CompareProviders(old, added) == nil {
			return "" // it takes over that instance
		}
		names = append(names, lower.TrimBindingPrefix(old))
	}

	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	return "does not use the instance of " + strings.Join(names, " or ") + ", which is removed; if it is a new name for that, data does not move"
}

func (p *planner) warnOfRenamedInstances() {
	var removed []object.Object
	for _, it := range p.items {
		if it.Action == Delete {
			removed = append(removed, it.live)
		}
	}

	for _, it := range p.items {
		if it.Action != Create || it.doc.IsZero() {
			continue
		}
		if text := DescribeRenamedInstance(it.doc, removed); text != "" {
			p.warnOnce(it.Key.Namespace + "/" + lower.TrimBindingPrefix(it.doc) + " " + text)
		}
	}
}

// nameInstanceClass returns the class or type of a binding to an instance, or "".
func nameInstanceClass(o object.Object) string {
	if d := findDependency(o); d != nil {
		return d.Spec.Target.Class
	}
	if lower.IsExistingBinding(o) {
		return ""
	}
	return lower.ReadBindingEntries(o)["type"]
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
	login, _ := (&item{doc: binding, ObjectPlan: ObjectPlan{Key: binding.Key()}}).findLogin()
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
