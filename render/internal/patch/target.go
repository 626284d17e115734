package patch

import (
	"fmt"
	"path"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/lang"
)

// identity tells the objects of a program apart.
type identity struct {
	apiVersion, kind, namespace, name string
}

// identify returns the identity as a document or a patch writes it.
func identify(v lang.Value) identity {
	return identity{
		apiVersion: v.Get("apiVersion").Text,
		kind:       v.Get("kind").Text,
		namespace:  v.Get("metadata", "namespace").Text,
		name:       v.Get("metadata", "name").Text,
	}
}

func (id identity) String() string {
	return id.kind + " " + path.Join(id.namespace, id.name)
}

func (id identity) splitAPIVersion() (group, version string) {
	group, version = path.Split(id.apiVersion)
	return strings.TrimSuffix(group, "/"), version
}

// names reports whether a patch with this identity is for an object. A patch may leave out the
// apiVersion and the namespace. The namespace means nothing to a cluster-scoped object.
func (id identity) names(object identity) bool {
	if id.apiVersion != "" && id.apiVersion != object.apiVersion {
		return false
	}
	if id.namespace != "" && object.namespace != "" && id.namespace != object.namespace {
		return false
	}
	return id.kind == object.kind && id.name == object.name
}

// selector is a compiled target.
type selector struct {
	group, version, kind, name, namespace *regexp.Regexp
	labels, annotations                   labels.Selector
}

// ValidateTarget returns an error if a regular expression or a selector is malformed.
func ValidateTarget(target lang.PatchTarget) error {
	_, err := compileTarget(target)
	return err
}

func compileTarget(target lang.PatchTarget) (*selector, error) {
	var firstErr error
	compilePattern := func(field, text string) *regexp.Regexp {
		if text == "" {
			text = ".*"
		}

		pattern, err := regexp.Compile("^(?:" + text + ")$")
		if err != nil && firstErr == nil {
			firstErr = fmt.Errorf("the %s %q is not a regular expression; write .* for any text", field, text)
		}
		return pattern
	}
	parseSelector := func(field, text string) labels.Selector {
		parsed, err := labels.Parse(text)
		if err != nil && firstErr == nil {
			firstErr = fmt.Errorf("the %s %q is invalid: %w", field, text, err)
		}
		return parsed
	}

	s := &selector{
		group:       compilePattern("group", target.Group),
		version:     compilePattern("version", target.Version),
		kind:        compilePattern("kind", target.Kind),
		name:        compilePattern("name", target.Name),
		namespace:   compilePattern("namespace", target.Namespace),
		labels:      parseSelector("labelSelector", target.LabelSelector),
		annotations: parseSelector("annotationSelector", target.AnnotationSelector),
	}
	return s, firstErr
}

func (s *selector) selects(id identity, document lang.Value) bool {
	group, version := id.splitAPIVersion()
	return s.group.MatchString(group) &&
		s.version.MatchString(version) &&
		s.kind.MatchString(id.kind) &&
		s.name.MatchString(id.name) &&
		s.namespace.MatchString(id.namespace) &&
		s.labels.Matches(readSet(document.Get("metadata", "labels"))) &&
		s.annotations.Matches(readSet(document.Get("metadata", "annotations")))
}

func readSet(v lang.Value) labels.Set {
	set := labels.Set{}
	for _, f := range v.Fields {
		if f.Value.Kind != lang.Null {
			set[f.Name] = f.Value.Text
		}
	}
	return set
}

// describeTarget lists the fields that a target sets.
func describeTarget(target lang.PatchTarget) string {
	var parts []string
	add := func(field, text string) {
		if text != "" {
			parts = append(parts, field+" "+text)
		}
	}

	add("group", target.Group)
	add("version", target.Version)
	add("kind", target.Kind)
	add("name", target.Name)
	add("namespace", target.Namespace)
	add("labelSelector", target.LabelSelector)
	add("annotationSelector", target.AnnotationSelector)
	return strings.Join(parts, ", ")
}
