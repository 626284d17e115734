package reference

import "slices"

// SetText sets a member of a map in the decoded document. It does nothing if n is no map.
func (n Node) SetText(name, text string) {
	if members, isMap := n.Value.(map[string]any); isMap {
		members[name] = text
	}
}

// Remove deletes members of a map in the decoded document.
func (n Node) Remove(names ...string) {
	members, _ := n.Value.(map[string]any)
	for _, name := range names {
		delete(members, name)
	}
}

// RemoveItems deletes the matching items of the list in a member, and the member if none is left.
func (n Node) RemoveItems(name string, matches func(item Node) bool) {
	members, _ := n.Value.(map[string]any)
	items, isList := members[name].([]any)
	if !isList {
		return
	}

	items = slices.DeleteFunc(items, func(item any) bool { return matches(Node{Value: item}) })
	members[name] = items
	if len(items) == 0 {
		delete(members, name)
	}
}

// ReplaceTexts replaces each string at or below a member of a map. replace gets the name of the
// member that has the string, or that has its list.
func (n Node) ReplaceTexts(name string, replace func(name, text string) string) {
	if members, _ := n.Value.(map[string]any); members[name] != nil {
		members[name] = replaceTexts(name, members[name], replace)
	}
}

func replaceTexts(name string, value any, replace func(name, text string) string) any {
	switch value := value.(type) {
	case string:
		return replace(name, value)
	case []any:
		for i, item := range value {
			value[i] = replaceTexts(name, item, replace)
		}
	case map[string]any:
		for name, member := range value {
			value[name] = replaceTexts(name, member, replace)
		}
	}
	return value
}

// VisitMaps calls visit for each map at or below n, with the name of the member that has
// it or its list. The nodes have no Path.
func (n Node) VisitMaps(visit func(name string, m Node)) { visitMaps("", n.Value, visit) }

func visitMaps(name string, value any, visit func(name string, m Node)) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			visitMaps(name, item, visit)
		}
	case map[string]any:
		visit(name, Node{Value: value})
		for name, member := range value {
			visitMaps(name, member, visit)
		}
	}
}

// EnsureMap returns the map in a member of a map, and adds it if it is absent.
func (n Node) EnsureMap(name string) Node {
	if members, isMap := n.Value.(map[string]any); isMap && members[name] == nil {
		members[name] = map[string]any{}
	}
	return n.Member(name)
}

// Append adds an item to the list in a member of a map, and returns that item.
func (n Node) Append(name string, item map[string]any) Node {
	if members, isMap := n.Value.(map[string]any); isMap {
		items, _ := members[name].([]any)
		members[name] = append(items, item)
	}
	return Node{Value: item}
}

// SetTexts sets a member of a map to a list.
func (n Node) SetTexts(name string, texts []string) {
	var items []any
	for _, text := range texts {
		items = append(items, text)
	}

	if members, isMap := n.Value.(map[string]any); isMap {
		members[name] = items
	}
}
