package annotation

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/pathexpr"
)

// FieldPathHint is the fix for an error of ParseFieldPath.
const FieldPathHint = pathexpr.Hint

// ListIgnoredPaths returns the entries of a document's api.AnnotationIgnoreFields.
func ListIgnoredPaths(doc object.Object) []string {
	return pathWord.FindAllString(doc.Meta().Annotations[api.AnnotationIgnoreFields], -1)
}

// pathWord is one entry of a list of paths. Brackets may contain separators.
var pathWord = regexp.MustCompile(`(?:\[[^\]]*\]|[^\s,])+`)

// ParseFieldPath splits a path into steps, spelled as package diff spells them.
func ParseFieldPath(path string) ([]string, error) {
	parsed, err := pathexpr.Parse(path)
	if err != nil {
		return nil, err
	}

	var steps []string
	for _, step := range parsed {
		if step.Kind == pathexpr.Word { // such as containers[web], which would never match
			return nil, fmt.Errorf("invalid field path %q", path)
		}
		steps = append(steps, step.String())
	}

	if slices.Contains([]string{".apiVersion", ".kind", ".metadata", ".metadata.name", ".metadata.namespace"}, strings.Join(steps, "")) {
		return nil, fmt.Errorf("%s identifies the object and cannot be ignored", path)
	}
	return steps, nil
}

// ParseMember returns the name in a step, unless that selects a list element.
func ParseMember(step string) (name string, ok bool) {
	parsed, _ := pathexpr.Cut(step)
	if parsed.Kind != pathexpr.Field {
		return step, false
	}
	return parsed.Text, true
}

// CutLastStep splits a path before its last step.
func CutLastStep(path string) (parent, step string) {
	for rest := pathexpr.NormalizeStart(path); rest != ""; {
		step = rest
		_, rest = pathexpr.Cut(rest)
	}

	last, _ := pathexpr.Cut(step)
	parent, ok := strings.CutSuffix(path, step)
	if !ok || last.Kind == pathexpr.Invalid || last.Kind == pathexpr.Word {
		return path, ""
	}
	return parent, step
}
