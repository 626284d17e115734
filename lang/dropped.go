package lang

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang/diag"
)

// CodeDropped is the code of warnings about a value that is written but not applied.
const CodeDropped = "DroppedValue"

// CodeUnused is the code of warnings about a value that nothing reads.
const CodeUnused = "UnusedValue"

// Warn records a warning about a file that was read, for Result.Warnings.
func (r *Reader) Warn(warnings ...diag.Diagnostic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.warnings = append(r.warnings, warnings...)
}

// Warnings returns what Warn has recorded.
func (r *Reader) Warnings() diag.List {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.warnings)
}

// stringMaps are the fields of Kubernetes' kinds whose keys the user chooses, by name
// or by their parent and name. A leading dot means the top of a document.
var stringMaps = []string{
	".data", ".stringData", ".binaryData", ".parameters", "metadata.labels", "metadata.annotations", "spec.selector",
	"matchLabels", "nodeSelector", "volumeAttributes", "resources.limits", "resources.requests", "spec.hard",
}

// FindNullEntries returns a warning for each null in a string map of a Kubernetes
// document, such as its labels or a ConfigMap's data.
func FindNullEntries(document Value) (found diag.List) {
	var visit func(v Value, path []Element)
	visit = func(v Value, path []Element) {
		for i, item := range v.Items {
			visit(item, append(path, Element{Index: i}))
		}
		for _, f := range v.Fields {
			at := append(path, Element{f.Name, -1})
			if f.Value.Kind != Null {
				visit(f.Value, at)
			} else if isStringMap(path) && f.Name != "matchLabels" && f.Name != "matchExpressions" {
				found = append(found, diag.Diagnostic{
					Code: CodeDropped, Pos: f.Pos, Path: JoinPath(at), Message: "is null, so the key is dropped",
					Hint: `write "" for an empty value, or remove the key`,
				})
			}
		}
	}
	visit(document, make([]Element, 0, 16))
	return found
}

func isStringMap(path []Element) bool {
	if len(path) == 0 {
		return false
	}
	parent, name := "", path[len(path)-1].Name
	if len(path) > 1 {
		if parent = path[len(path)-2].Name; parent == "" {
			parent = "[]"
		}
	}
	return slices.Contains(stringMaps, parent+"."+name) || !strings.Contains(name, ".") && slices.Contains(stringMaps, name)
}

// SortWarnings puts warnings in an order that does not depend on that of evaluation.
func SortWarnings(warnings diag.List) diag.List {
	slices.SortStableFunc(warnings, func(a, b diag.Diagnostic) int { return strings.Compare(a.Path, b.Path) })
	return warnings
}
