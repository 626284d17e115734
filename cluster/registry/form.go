package registry

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kjson "sigs.k8s.io/json"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Field validation levels, as in metav1.CreateOptions.
const (
	Strict = "Strict"
	Warn   = "Warn"
	Ignore = "Ignore"
)

// maxObject bounds one object's document, in bytes, as etcd's default does.
const maxObject = 1536 << 10

// maxRelease bounds what remembers an application instead: it names every object
// of a bundle, and holds their documents, packed.
const maxRelease = 16 << 20

func largest(k api.Kind) int {
	if k.GVK() == api.ReleaseKind.GVK() || k.GVK() == api.RevisionKind.GVK() {
		return maxRelease
	}
	return maxObject
}

// identify finds the kind of o and checks what its identity must fulfil.
func (t *tx) identify(o object.Object) (api.Kind, error) {
	if o.IsZero() {
		return api.Kind{}, apierrors.NewBadRequest("the object is missing")
	}
	k, ok := t.lookup(o.Group(), o.Kind())
	if !ok || k.APIVersion() != o.APIVersion() {
		return k, apierrors.NewBadRequest(fmt.Sprintf("no kind %q is served in %q", o.Kind(), o.APIVersion()))
	}
	if k.Namespaced && o.Namespace() == "" {
		return k, invalid(k, keyName(o), problem(api.CodeRequired, ".metadata.namespace", "a %s requires a namespace", k.Kind))
	}
	if !k.Namespaced && o.Namespace() != "" {
		return k, invalid(k, keyName(o), problem(api.CodeImmutable, ".metadata.namespace", "a %s is cluster-scoped", k.Kind))
	}
	return k, nil
}

// shape checks o's form as validation says and returns it in the one form in
// which it is stored: through the Go type, so that two spellings of one
// content are equal bytes and an unchanged object causes no write.
func (t *tx) shape(k api.Kind, o object.Object, validation string) (map[string]any, error) {
	if most := largest(k); len(o.JSON()) > most && compactSize(o) > most {
		return nil, apierrors.NewRequestEntityTooLargeError(fmt.Sprintf("%s is larger than %d bytes", o.Key(), most))
	}
	tree := o.Tree()
	if at, n := beyond(tree); n != "" {
		if api.HoldsSecret(k.Kind, at) {
			n = "the number"
		}
		return nil, apierrors.NewBadRequest(fmt.Sprintf("%s: %s is out of range: write it as a string", strings.TrimPrefix(at, "."), n))
	}
	if k.Custom {
		return t.shapeCustom(k, tree, validation)
	}
	if problems := admission.ValidateWritten(k, tree); len(problems) > 0 {
		return nil, invalid(k, keyName(o), problems)
	}
	if !admission.Normal(k, tree) {
		if err := t.strict(admission.Strict(k, o), validation); err != nil {
			return nil, err
		}
		var err error
		if tree, err = typedTree(k, o); err != nil {
			return nil, err
		}
	}
	if k.GVK() == api.Secret.GVK() {
		admission.MergeStringData(tree)
	}
	tree["apiVersion"], tree["kind"] = k.APIVersion(), k.Kind
	m := metadata(tree)
	if t.u.Manager == "" {
		delete(m, "managedFields")
	}
	delete(m, "selfLink")
	return tree, nil
}

// beyond finds a number that no float64 holds: clients written in Go could not
// read a list that it is in.
func beyond(v any) (path string, n json.Number) {
	switch v := v.(type) {
	case json.Number:
		if len(v) > 300 || strings.ContainsAny(string(v), "eE") {
			if _, err := v.Float64(); err != nil {
				return "", v[:min(len(v), 40)]
			}
		}
	case map[string]any:
		for name, e := range v {
			if path, n := beyond(e); n != "" {
				return api.FieldPath("", name) + path, n
			}
		}
	case []any:
		for i, e := range v {
			if path, n := beyond(e); n != "" {
				return api.IndexPath("", i) + path, n
			}
		}
	}
	return "", ""
}

// compactSize is the length of o's document without white space between its parts.
func compactSize(o object.Object) int {
	var b bytes.Buffer
	if json.Compact(&b, o.JSON()) != nil {
		return len(o.JSON())
	}
	return b.Len()
}

// typedTree is o as its Go type writes it.
func typedTree(k api.Kind, o object.Object) (map[string]any, error) {
	typed := k.New()
	if err := kjson.UnmarshalCaseSensitivePreserveInts(o.JSON(), typed); err != nil {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("%s in version %q cannot be handled as a %s: %v", k.Kind, k.Version, k.Kind, err))
	}
	b, err := object.Marshal(typed)
	if err != nil {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("%s cannot be encoded: %v", o.Key(), err))
	}
	v, err := object.Unmarshal(b)
	if err != nil {
		return nil, apierrors.NewInternalError(err)
	}
	return object.DropNulls(v).(map[string]any), nil
}

// typedMetadata is the metadata of o as its Go type writes it.
func typedMetadata(k api.Kind, o object.Object) (map[string]any, error) {
	tree, err := typedTree(k, o)
	if err != nil {
		return nil, err
	}
	return metadata(tree), nil
}

// strict sorts what admission found into refusals and warnings.
func (t *tx) strict(problems []admission.Problem, validation string) error {
	var wrong, unknown []string
	for _, p := range problems {
		switch p.Code {
		case api.CodeUnknownField:
			text := fmt.Sprintf("unknown field %q", strings.TrimPrefix(p.Path, "."))
			if p.Hint != "" {
				text += " (" + p.Hint + ")"
			}
			unknown = append(unknown, text)
		default:
			wrong = append(wrong, strings.TrimPrefix(p.String(), "."))
		}
	}
	if len(wrong) > 0 {
		return apierrors.NewBadRequest("cannot be decoded: " + strings.Join(append(wrong, unknown...), ", "))
	}
	if len(unknown) == 0 || validation == Ignore {
		return nil
	}
	if validation == Strict {
		return apierrors.NewBadRequest("strict decoding error: " + strings.Join(unknown, ", "))
	}
	t.warnings = append(t.warnings, unknown...)
	return nil
}

// admit fills in defaults, in place, and validates. old is zero on create.
func (t *tx) admit(k api.Kind, tree map[string]any, old object.Object) (object.Object, error) {
	if k.Custom {
		return t.admitCustom(k, tree, old)
	}
	if isDefinition(k.Group, k.Kind) {
		if err := t.admitDefinition(tree, old); err != nil {
			return object.Object{}, err
		}
	}
	admission.DefaultTree(k, tree)
	delete(metadata(tree), "resourceVersion")
	o, err := object.FromTree(tree)
	if err != nil {
		return o, apierrors.NewBadRequest(err.Error())
	}
	var ranges []*corev1.LimitRange
	if old.IsZero() {
		if o, ranges, err = t.complete(k, o); err != nil {
			return o, err
		}
		if len(ranges) > 0 {
			tree = o.Tree()
		}
	}
	if !t.u.system() {
		if ps := admission.Reserved(k, o, old); len(ps) > 0 {
			return o, invalid(k, keyName(o), ps)
		}
	}
	found := admission.ValidateForWrit(k, o, tree, old)
	if api.MonitorKind.Is(o) && t.r.o.ValidateMonitor != nil {
		found.Problems = append(found.Problems, t.r.o.ValidateMonitor(o, old)...)
	}
	if ps := t.dropInherited(found.Problems, o, old); len(ps) > 0 {
		return o, invalid(k, keyName(o), ps)
	}
	if err := limited(k, o, ranges); err != nil {
		return o, err
	}
	if err := t.authorizePriority(k, o, old); err != nil {
		return o, err
	}
	if validate := findHooks(k.Group, k.Kind).validate; validate != nil {
		if err := validate(t, o, old); err != nil {
			return o, err
		}
	}
	for _, w := range found.Warnings {
		t.warnings = append(t.warnings, w.String())
	}
	t.warnings = append(t.warnings, slices.DeleteFunc(admission.Warnings(k, o), func(w string) bool {
		return admission.IsSandboxWarning(w) && (t.u.system() || t.runsOnlyContainerd())
	})...)
	return o, nil
}

func (t *tx) runsOnlyContainerd() (only bool) {
	for o := range t.each("", api.Node.Kind, "") {
		n, err := api.Decode[corev1.Node](o)
		if only = err == nil && strings.HasPrefix(n.Status.NodeInfo.ContainerRuntimeVersion, "containerd:"); !only {
			break
		}
	}
	return only
}

// dropInherited excuses the problems that a controller copied from the stored
// owner of a new object.
func (t *tx) dropInherited(problems []admission.Problem, o, old object.Object) []admission.Problem {
	ref := o.Controller()
	if len(problems) == 0 || ref == nil || !old.IsZero() || !t.u.system() {
		return problems
	}
	group := schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).Group
	owner, ok := t.get(object.Key{Group: group, Kind: ref.Kind, Namespace: o.Namespace(), Name: ref.Name})
	if !ok {
		return problems
	}
	return admission.DropInherited(problems, owner)
}
