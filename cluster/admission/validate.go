package admission

import (
	"cmp"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Result is the outcome of validating one object.
type Result struct {
	// Problems reject the object. Warnings do not.
	Problems, Warnings []Problem
}

// Validate reports what is wrong with an object that passed Strict and
// Default. old is the stored object on update and zero on create.
func Validate(k api.Kind, new, old object.Object) []Problem {
	return ValidateTree(k, new, new.Tree(), old)
}

// ValidateTree is Validate for a caller that has new's tree.
func ValidateTree(k api.Kind, new object.Object, tree map[string]any, old object.Object) []Problem {
	return ValidateForWrit(k, new, tree, old).Problems
}

// ValidateForWrit applies Kubernetes' rules and then Writ's restrictions to an
// object that passed Strict and Default. old is zero on create. On update,
// problems that old already has are not reported.
func ValidateForWrit(k api.Kind, new object.Object, tree map[string]any, old object.Object) Result {
	p := &problems{}
	p.validateObject(k, new, tree)
	if old.IsZero() {
		return p.result()
	}
	if len(p.list) > 0 {
		if existing := findStoredProblems(k, old); len(existing) > 0 {
			// Existing problems must not use up the limit and hide new ones.
			p = &problems{unlimited: true}
			p.validateObject(k, new, tree)
			p.list = dropExisting(p.list, existing)
		}
	}
	// On update, CodeImmutable tells the planner to replace the object, so only
	// update rules may use it.
	for i := range p.list {
		if p.list[i].Code == api.CodeImmutable {
			p.list[i].Code = api.CodeInvalid
		}
	}
	if !k.Custom {
		p.validateMetadataUpdate(new, old)
	}
	if s := findStrategy(k); s.update != nil {
		s.update(p, new, old)
	}
	return p.result()
}

// ValidateWritten reports the problems that normalization or conversion to the
// storage version would hide. k is the kind in the document's own version.
func ValidateWritten(k api.Kind, tree map[string]any) []Problem {
	p := &problems{}
	findStrategy(k).validateWritten(p, tree)
	return p.list
}

func (p *problems) validateObject(k api.Kind, o object.Object, t tree) {
	s := findStrategy(k)
	if s != &genericStrategy {
		p.validateSchema(k, t)
	}
	if !k.Namespaced && o.Namespace() != "" {
		p.add(api.CodeInvalid, ".metadata.namespace", "remove it", "a %s is cluster-scoped", k.Kind)
	}
	p.validateMetadata(k, s, o.Meta())
	s.validateWritten(p, t)
	if s.validate != nil {
		s.validate(p, o, t)
	}
	p.rejectUnsupported(s, o, t)
}

// ValidateForKubernetes validates a document as written: it applies the schema,
// the defaults and Kubernetes' rules, but not Writ's restrictions. k need not
// be served by Writ. Of a custom kind only the metadata is validated.
func ValidateForKubernetes(k api.Kind, o object.Object) Result {
	p, t := &problems{}, o.Tree()
	p.validateSchema(k, t)
	if k.GVK() == AutoscalerV1.GVK() {
		k = api.Autoscaler
		ConvertAutoscalerToV2(t)
	}
	s := findStrategy(k)
	p.validateMetadata(k, s, o.Meta())
	s.validateWritten(p, t)
	if s.validate == nil || slices.ContainsFunc(p.list, func(x Problem) bool { return x.Code == api.CodeType }) {
		return p.result()
	}
	DefaultTree(k, t)
	if full, err := object.FromTree(t); err != nil {
		p.invalid("", "%v", err)
	} else {
		s.validate(p, full, t)
	}
	RestorePaths(o, p.list)
	return p.result()
}

// RestorePaths points problems at the fields of the document as written, where
// defaulting or version conversion moved a value.
func RestorePaths(written object.Object, list []Problem) {
	if len(list) == 0 {
		return
	}
	moved := map[string]string{}
	if api.Secret.Is(written) {
		for key := range tree(written.Tree()).sub("stringData") {
			moved[api.FieldPath(".data", key)] = api.FieldPath(".stringData", key)
		}
	}
	if isAutoscalerV1(written) {
		moved[".spec.metrics[0].resource.target.averageUtilization"] = ".spec." + targetCPUField
	}
	if EventsV1.Is(written) {
		for stored, name := range eventFieldNames {
			moved["."+stored] = "." + name
		}
		moved[".involvedObject.namespace"] = ".regarding.namespace"
	}
	for i := range list {
		list[i].Path = cmp.Or(moved[list[i].Path], list[i].Path)
	}
}

// ValidateStatus reports what is wrong with a status update; only the status
// of new counts.
func ValidateStatus(k api.Kind, new, old object.Object) []Problem {
	p := &problems{}
	if old.IsZero() {
		old = new
	}
	if s := findStrategy(k); s.status != nil {
		s.status(p, new, old)
	}
	return p.list
}
