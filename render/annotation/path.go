package annotation

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// FieldPathHint is the fix for an error of ParseFieldPath.
const FieldPathHint = `write paths as plans print them: .spec.replicas, .metadata.labels["example.com/team"], .spec.containers[name=web].image`

// ListIgnoredPaths returns the entries of a document's api.AnnotationIgnoreFields.
func ListIgnoredPaths(doc object.Object) []string {
	return pathWord.FindAllString(doc.Meta().Annotations[api.AnnotationIgnoreFields], -1)
}

var (
	pathStep = regexp.MustCompile(`\.[\w$-]+|\["[^"\\]+"\]|\[(?:\*|\d+|\w+=[^\]]+)\]`)
	// pathWord is one entry of a list of paths. Brackets may contain separators.
	pathWord = regexp.MustCompile(`(?:\[[^\]]*\]|[^\s,])+`)
)

// ParseFieldPath splits a path into steps, spelled as package diff spells them.
func ParseFieldPath(path string) ([]string, error) {
	dotted := "." + strings.TrimPrefix(path, ".")
	steps := pathStep.FindAllString(dotted, -1)
	if strings.Join(steps, "") != dotted {
		return nil, fmt.Errorf("invalid field path %q", path)
	}
	for i, step := range steps {
		if name, ok := ParseMember(step); ok {
			steps[i] = api.FieldPath("", name)
		}
	}
	if slices.Contains([]string{".apiVersion", ".kind", ".metadata", ".metadata.name", ".metadata.namespace"}, strings.Join(steps, "")) {
		return nil, fmt.Errorf("%s identifies the object and cannot be ignored", path)
	}
	return steps, nil
}

// ParseMember returns the name in a step, unless that selects a list element.
func ParseMember(step string) (name string, ok bool) {
	if strings.HasPrefix(step, `["`) {
		return step[2 : len(step)-2], true
	}
	return strings.CutPrefix(step, ".")
}

// CutLastStep splits a path before its last step.
func CutLastStep(path string) (parent, step string) {
	if steps := pathStep.FindAllString(path, -1); len(steps) > 0 && strings.HasSuffix(path, steps[len(steps)-1]) {
		step = steps[len(steps)-1]
	}
	return strings.TrimSuffix(path, step), step
}
