package admission

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// allow is a node of a tree of honoured fields: what may follow a path.
type allow struct {
	// all honours everything beneath, here says the value itself is honoured.
	all, here bool
	// values limits a scalar to these literals; nil means any.
	values []string
	fields map[string]*allow
	elem   *allow
}

// parseAllow reads a list of honoured fields, one a line:
//
//	strategy.type
//	containers[].ports[].protocol = TCP UDP
//	metadata.*
//
// A path honours its value and, for a list of scalars, the elements written
// with []; ".*" honours all beneath; "=" limits a scalar to some values.
func parseAllow(list string) *allow {
	root := &allow{}
	for line := range strings.Lines(list) {
		path, values, limited := strings.Cut(strings.TrimSpace(line), " = ")
		if path == "" {
			continue
		}
		n := root
		for step := range strings.SplitSeq(strings.ReplaceAll(path, "[]", ".[]"), ".") {
			n = n.step(step)
		}
		n.here = true
		if limited {
			n.values = strings.Fields(values)
		}
	}
	return root
}

func (a *allow) step(name string) *allow {
	switch name {
	case "*":
		a.all = true
		return a
	case "[]":
		if a.elem == nil {
			a.elem = &allow{}
		}
		return a.elem
	}
	if a.fields == nil {
		a.fields = map[string]*allow{}
	}
	if a.fields[name] == nil {
		a.fields[name] = &allow{}
	}
	return a.fields[name]
}

// allowedPodFields is the tree of supported pod spec fields.
var allowedPodFields = sync.OnceValue(func() *allow {
	pod := parseAllow(containerFields + schedulingFields + volumeFields)
	container := pod.fields["containers"]
	for _, probe := range []string{"readinessProbe", "startupProbe"} {
		container.elem.fields[probe] = container.elem.fields["livenessProbe"]
	}
	pod.fields["initContainers"] = container
	return pod
})

// allowedFields returns the tree of the kind's supported fields.
func (s *strategy) allowedFields() *allow {
	s.parse.Do(func() {
		s.allowed = parseAllow("apiVersion\nkind\nmetadata.*\nstatus.*\n" + s.supported)
		if s.podSpec == "" {
			return
		}
		node := s.allowed
		for name := range strings.SplitSeq(s.podSpec, ".") {
			node = node.step(name)
		}
		*node = *allowedPodFields()
	})
	return s.allowed
}

// rejectUnsupported reports what Kubernetes accepts and Writ's cluster does not.
func (p *problems) rejectUnsupported(s *strategy, o object.Object, t map[string]any) {
	if a := s.allowedFields(); !a.fits(t) {
		var found []Problem
		a.walk(s, &found, "", "", t)
		p.list = append(p.list, found...)
	}
	if s.restrict != nil {
		s.restrict(p, o, t)
	}
	if template, at := api.PodTemplate(o); template != nil {
		p.restrictPodSpec(at+".spec", &template.Spec)
	}
}

func (p *problems) restrictPodSpec(at string, s *corev1.PodSpec) {
	restrictAll := func(list string, containers []corev1.Container) {
		for i := range containers {
			here := api.IndexPath(at+list, i)
			p.restrictContainer(here, &containers[i])
		}
	}
	restrictAll(".initContainers", s.InitContainers)
	restrictAll(".containers", s.Containers)
	p.restrictPodRuntime(at, s)
}

// fits says whether walk would report nothing, which is nearly always so, and
// makes no paths.
func (a *allow) fits(v any) bool {
	if a.all {
		return true
	}
	switch x := v.(type) {
	case map[string]any:
		for key, e := range x {
			if f := a.fields[key]; f != nil && !f.fits(e) || f == nil && !harmless(e) {
				return false
			}
		}
		return true
	case []any:
		for _, e := range x {
			if a.elem != nil && !a.elem.fits(e) || a.elem == nil && !a.here {
				return false
			}
		}
		return true
	}
	return a.honours(v)
}

// honours says whether a scalar may be there.
func (a *allow) honours(v any) bool {
	return a.here && (a.values == nil || slices.Contains(a.values, literal(v))) || a.values == nil && harmless(v) || v == ""
}

// walk reports v, which lies at path; pattern is path with [] for every index.
func (a *allow) walk(s *strategy, out *[]Problem, path, pattern string, v any) {
	if a.all || len(*out) >= maxProblems {
		return
	}
	switch x := v.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(x)) {
			p, pat := api.FieldPath(path, key), pattern+"."+key
			if f := a.fields[key]; f != nil {
				f.walk(s, out, p, pat, x[key])
			} else if !harmless(x[key]) {
				*out = append(*out, s.refuse(p, pat, x[key]))
			}
		}
	case []any:
		for i, e := range x {
			if a.elem != nil {
				a.elem.walk(s, out, api.IndexPath(path, i), pattern+"[]", e)
			} else if !a.here {
				*out = append(*out, s.refuse(path, pattern, v))
				return
			}
		}
	default:
		if a.honours(v) {
			return
		}
		p := s.refuse(path, pattern, v)
		if p.Hint == "remove it"+orTargetKube && len(a.values) > 0 {
			p.Hint = "use " + strings.Join(a.values, " or ") + ", or remove it"
		}
		*out = append(*out, p)
	}
}

// harmless reports whether v says the same as leaving the field out.
func harmless(v any) bool {
	switch x := v.(type) {
	case nil:
		return true
	case bool:
		return !x
	case string:
		return x == ""
	case json.Number:
		return x == "0"
	case []any:
		return len(x) == 0
	case map[string]any:
		for _, e := range x {
			if !harmless(e) {
				return false
			}
		}
		return true
	}
	return false
}

// refuse words the refusal of a field, with the reason kept in refusals.
func (s *strategy) refuse(path, pattern string, v any) Problem {
	// A pod's fields have one pattern wherever the pod is written.
	key := strings.TrimPrefix(strings.TrimPrefix(pattern, api.InJobTemplate), api.InTemplate)
	name := key[strings.LastIndexAny(key, ".]")+1:]
	if name == "" {
		name = "this"
	}
	what := name
	switch v.(type) {
	case string, bool, json.Number:
		what = fmt.Sprintf("%s %s", name, literal(v))
	}
	key = strings.NewReplacer("initContainers[]", "containers[]", "startupProbe", "livenessProbe", "readinessProbe", "livenessProbe").Replace(key)
	for _, r := range slices.Concat(s.refusals, containerRefusals, volumeRefusals) {
		if key == r.pattern && (r.value == "" || r.value == literal(v)) {
			if r.code == api.CodeHostAccess {
				r.hint += orTargetKube
			}
			return Problem{Code: r.code, Path: path, Message: r.message, Hint: r.hint}
		}
	}
	return Problem{Code: api.CodeUnsupported, Path: path, Message: "not supported by Writ yet: " + what, Hint: "remove it" + orTargetKube}
}

// refusal explains why a field, or one value of it, is unsupported.
type refusal struct {
	pattern, value      string
	code, message, hint string
}

// orTargetKube ends the hint of every rejection of host access.
const orTargetKube = ", or use --target kube"
