// Package objectplan plans the restore of a namespace, or of some objects, into a running
// cluster.
//
// A plan creates the objects that are gone and returns the others to their saved state, in
// one transaction whose preconditions are the live objects that it was computed from. It
// deletes nothing, and starts no work that may have run since the backup. Claims and their
// data are its caller's job.
package objectplan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Item is an object of a backup.
type Item struct {
	Kind  api.Kind
	Saved object.Object
	// IsNamed says that the user has asked for it by name.
	IsNamed bool
}

// Select returns the objects that have one of the names, as KIND/NAME. Without names, it
// returns the namespace and all that is in it. With names, an empty namespace means any.
func Select(saved []object.Object, namespace string, names []string) ([]Item, error) {
	all := listItems(saved)
	if len(names) == 0 {
		return selectNamespace(all, namespace)
	}

	var items []Item
	for _, name := range names {
		item, err := selectObject(all, namespace, name)
		if err != nil {
			return nil, err
		}

		if !slices.ContainsFunc(items, func(other Item) bool { return other.Saved.Key() == item.Saved.Key() }) {
			items = append(items, item)
		}
	}
	return items, nil
}

// listItems leaves out the server's own records, which have no served kind.
func listItems(saved []object.Object) (items []Item) {
	custom := map[[2]string]api.Kind{}
	for _, o := range saved {
		if !api.Definition.Is(o) {
			continue
		}
		if definition, err := api.Decode[api.CustomResourceDefinition](o); err == nil {
			if kind, ok := definition.Defines(); ok {
				custom[[2]string{kind.Group, kind.Kind}] = kind
			}
		}
	}

	for _, o := range saved {
		kind, ok := api.Lookup(o.Group(), o.Kind())
		if !ok {
			kind, ok = custom[[2]string{o.Group(), o.Kind()}]
		}
		if ok {
			items = append(items, Item{Kind: kind, Saved: o})
		}
	}
	return items
}

func selectNamespace(all []Item, namespace string) ([]Item, error) {
	var items []Item
	var known []string
	for _, item := range all {
		isNamespace := api.Namespace.Is(item.Saved)
		if isNamespace {
			known = append(known, item.Saved.Name())
		}
		if item.Saved.Namespace() == namespace || isNamespace && item.Saved.Name() == namespace {
			items = append(items, item)
		}
	}

	if !slices.Contains(known, namespace) {
		return nil, fmt.Errorf("it has no namespace %q; it has: %s", namespace, strings.Join(known, ", "))
	}
	return items, nil
}

func selectObject(all []Item, namespace, text string) (Item, error) {
	word, name, _ := strings.Cut(text, "/")
	if name == "" || strings.Contains(name, "/") {
		return Item{}, fmt.Errorf("%q is not KIND/NAME, such as secret/pay; give the namespace with --namespace", text)
	}

	var matches []Item
	var keys []string
	for _, item := range all {
		isInScope := namespace == "" || !item.Kind.Namespaced || item.Saved.Namespace() == namespace
		if isInScope && item.Saved.Name() == name && item.Kind.HasName(word) {
			item.IsNamed = true
			matches = append(matches, item)
			keys = append(keys, item.Saved.Key().String())
		}
	}

	switch len(matches) {
	case 0:
		return Item{}, fmt.Errorf("it has no %s; list the objects of a namespace with --namespace NAME --dry-run, or use another backup", text)
	case 1:
		return matches[0], nil
	}
	return Item{}, fmt.Errorf("%s matches %s; add --namespace, or the kind's group", text, strings.Join(keys, ", "))
}
