package workspace

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/outline"
)

// Completion is a field's name or a value.
type Completion struct {
	Label, Detail, Documentation string
	IsField                      bool
	Edit                         Edit
}

var (
	lastWord = regexp.MustCompile(`\w*$`)
	// begunValue matches a field's value if it is no more than the start of a string or a word.
	begunValue = regexp.MustCompile(`^\s*(["']?)([-\w/:.]*)$`)
	restOfWord = regexp.MustCompile(`^[-\w/:.]*`)
)

// Complete returns the library's fields and values, and the Services, that fit at the
// cursor. s may be nil.
func (s *Snapshot) Complete(c Cursor) (all []Completion) {
	text, node := c.Text.String(), c.scan().Find(c.Offset)
	if node.IsField() && c.Offset < node.Inner { // in its name
		return completeField(c, node.Parent, node)
	}
	if node.Bracket == '{' {
		return completeField(c, node, nil)
	}
	begun := begunValue.FindStringSubmatch(text[node.Inner:c.Offset])
	if !node.IsField() || begun == nil {
		return nil
	}
	quote := ""
	if language := outline.Detect(c.File); begun[1] == "" && language != outline.YAML {
		quote = map[outline.Language]string{outline.CUE: `"`, outline.Jsonnet: "'"}[language]
	}
	for _, value := range s.listValues(c, node) {
		value.Edit = c.newEdit(c.Offset-len(begun[2]), c.Offset+len(restOfWord.FindString(text[c.Offset:])), quote+value.Label+quote)
		all = append(all, value)
	}
	if quote == `"` { // in CUE, a field may follow a colon
		all = append(all, completeField(c, node, nil)...)
	}
	return all
}

// completeField returns the fields that parent lacks. current is the one at the cursor, or nil.
func completeField(c Cursor, parent, current *outline.Node) (all []Completion) {
	definition, path, ok := findSpec(c, parent)
	symbol, found := followPath(definition, path)
	text := c.Text.String()
	start := c.Offset - len(lastWord.FindString(text[max(0, c.Offset-100):c.Offset]))
	if !ok || !found || strings.HasSuffix(text[:start], ".") || isInComment(c) {
		return nil
	}
	isJsonnet := outline.Detect(c.File) == outline.Jsonnet
	for _, f := range listFields(symbol, 0) {
		isListed := slices.ContainsFunc(all, func(other Completion) bool { return other.Label == f.Name })
		isParameter := isJsonnet && len(path) == 0 && (f.Name == "name" || f.Name == "documents")
		if have := parent.Child(f.Name); f.Computed || isListed || isParameter || have != nil && have != current && isJsonnet {
			continue
		}
		edit := c.newEdit(start, c.Offset, f.Name+": ")
		if current != nil {
			edit = c.newEdit(start, c.Offset+len(strings.TrimRight(restOfWord.FindString(text[c.Offset:current.Inner]), ":")), f.Name)
		}
		all = append(all, Completion{Label: f.Name, Detail: f.Type, Documentation: f.Text, IsField: true, Edit: edit})
	}
	return all
}

func isInComment(c Cursor) bool {
	at := c.Text.Position(c.File, c.Offset)
	before := string(c.Text.Line(at.Line)[:min(at.Column-1, len(c.Text.Line(at.Line)))])
	return strings.Contains(" "+before, " //") || strings.Contains(before, "\t//") || outline.Detect(c.File) == outline.Jsonnet && strings.Contains(" "+before, " #")
}

// listValues returns the strings that a field may have.
func (s *Snapshot) listValues(c Cursor, field *outline.Node) (all []Completion) {
	switch path := field.Path(nil); {
	case hasSuffix(path, "dependencies", "", "service"):
		return s.listServices(c, true)
	case hasSuffix(path, "target", "service", "name"):
		return s.listServices(c, false)
	}
	if definition, path, ok := findSpec(c, field); ok {
		symbol, _ := followPath(definition, path)
		for _, value := range symbol.Values {
			if text, isString := strings.CutPrefix(value, `"`); isString {
				all = append(all, Completion{Label: strings.TrimSuffix(text, `"`), Documentation: symbol.Text})
			}
		}
	}
	return all
}

// hasSuffix reports whether a path ends in the given names. An empty one matches any.
func hasSuffix(path []string, suffix ...string) bool {
	return len(path) >= len(suffix) && slices.EqualFunc(path[len(path)-len(suffix):], suffix, func(name, want string) bool { return want == "" || name == want })
}

// listServices returns the names of the project's Services, or their ports in the library's
// notation. Those are qualified if the file's workloads are in another namespace.
func (s *Snapshot) listServices(c Cursor, asAddress bool) (all []Completion) {
	if s == nil || s.result == nil {
		return nil
	}
	homes, seen := s.findNamespaces(c), map[string]bool{}
	for _, e := range s.result.Environments {
		for _, d := range e.Documents {
			if !api.Service.Is(d.Object) {
				continue
			}
			namespace := d.Object.Namespace()
			for _, label := range labelService(d.Object, cmp.Or(homes[e.Spec.Name], namespace) != namespace, asAddress) {
				if !seen[label] {
					all, seen[label] = append(all, Completion{Label: label, Detail: "Service in " + namespace}), true
				}
			}
		}
	}
	return all
}

func labelService(o object.Object, isForeign, asAddress bool) (labels []string) {
	name := o.Name()
	service, err := api.Decode[corev1.Service](o)
	if !asAddress || err != nil {
		return []string{name}
	}
	if isForeign {
		name = o.Namespace() + "/" + name
	}
	for _, port := range service.Spec.Ports {
		labels = append(labels, name+":"+cmp.Or(port.Name, fmt.Sprint(port.Port)))
	}
	return labels
}

// findNamespaces returns, by environment, the namespace of the last document that starts
// before the cursor, or else of any that the file affects.
func (s *Snapshot) findNamespaces(c Cursor) map[string]string {
	namespaces, nearest := map[string]string{}, map[string]int{}
	for _, p := range limitUnits(s.listPrograms(c.File), 1) {
		locate, environment := s.newLocator(c, p), p.Target.Environment
		for _, d := range p.Bundle.Documents {
			offset := locate(d.Origin.Pos)
			if d.Object.Namespace() != "" && (namespaces[environment] == "" || offset <= c.Offset && offset >= nearest[environment]) {
				namespaces[environment] = d.Object.Namespace()
				if offset <= c.Offset {
					nearest[environment] = offset
				}
			}
		}
	}
	return namespaces
}
