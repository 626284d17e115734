package admission

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// maxAnnotations is Kubernetes' bound on the size of all annotations, in bytes.
const maxAnnotations = 256 << 10

func (p *problems) validateMetadata(k api.Kind, s *strategy, m *object.Meta) {
	p.validateName(s, m)
	if k.Namespaced && m.Namespace != "" {
		p.named(".metadata.namespace", m.Namespace, validation.IsDNS1123Label)
	}
	p.validateLabels(".metadata.labels", m.Labels)
	p.validateAnnotations(".metadata.annotations", m.Annotations)
	controllers := 0
	for i, r := range m.OwnerReferences {
		path := api.IndexPath(".metadata.ownerReferences", i)
		for _, f := range [][2]string{{"apiVersion", r.APIVersion}, {"kind", r.Kind}, {"name", r.Name}, {"uid", r.UID}} {
			if f[1] == "" {
				p.required(api.FieldPath(path, f[0]), "")
			}
		}
		if r.Controller != nil && *r.Controller {
			if controllers++; controllers == 2 {
				p.invalid(api.FieldPath(path, "controller"), "only one owner may be the controller")
			}
		}
	}
	p.validateFinalizers(".metadata.finalizers", m.Finalizers, s.plainFinalizers)
}

var standardFinalizers = []string{string(corev1.FinalizerKubernetes), metav1.FinalizerOrphanDependents, metav1.FinalizerDeleteDependents}

func (p *problems) validateFinalizers(at string, names []string, plain bool) {
	for i, name := range names {
		p.named(api.IndexPath(at, i), name, content.IsLabelKey)
		if !plain && !strings.Contains(name, "/") && !slices.Contains(standardFinalizers, name) {
			p.add(api.CodeInvalid, api.IndexPath(at, i), "add a domain, as in example.com/"+name, "%q is neither a standard finalizer nor fully qualified", name)
		}
	}
	if slices.Contains(names, metav1.FinalizerOrphanDependents) && slices.Contains(names, metav1.FinalizerDeleteDependents) {
		p.add(api.CodeInvalid, at, "keep one", "orphan and foregroundDeletion are mutually exclusive")
	}
}

func (p *problems) validateName(s *strategy, m *object.Meta) {
	at, name := ".metadata.name", m.Name
	if name == "" && m.GenerateName != "" {
		at, name = ".metadata.generateName", m.GenerateName+"x"
	}
	switch {
	case name == "":
		p.required(at, "")
	case s.name != nil:
		p.validateFormat(at, name, s.name)
	default:
		p.named(at, name, validation.IsDNS1123Subdomain)
	}
}

// limitLength adds a maximum length to a name rule.
func limitLength(limit int, check func(string) []string) func(string) []string {
	return func(name string) []string {
		if len(name) > limit {
			return []string{fmt.Sprintf("must be no more than %d characters", limit)}
		}
		return check(name)
	}
}

// warnHostName warns of a valid name from which pods cannot derive a host name.
func (p *problems) warnHostName(name string) {
	if !simpleName(name) && len(validation.IsDNS1123Subdomain(name)) == 0 {
		p.warn(api.CodeInvalid, ".metadata.name", "use at most 63 letters, digits and hyphens", "is used in pod hostnames, which must be DNS labels")
	}
}

func (p *problems) validateLabels(path string, labels map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		at := api.FieldPath(path, key)
		p.named(at, key, content.IsLabelKey)
		p.named(at, labels[key], content.IsLabelValue)
	}
}

func (p *problems) validateAnnotations(path string, annotations map[string]string) {
	size := 0
	for _, key := range slices.Sorted(maps.Keys(annotations)) {
		p.validateFormat(api.FieldPath(path, key), strings.ToLower(key), content.IsLabelKey)
		size += len(key) + len(annotations[key])
	}
	if size > maxAnnotations {
		p.add(api.CodeInvalid, path, "keep large data in a ConfigMap", "has %d bytes; the limit is %d", size, maxAnnotations)
	}
}

func pathSegment(s string) []string {
	if s == "." || s == ".." || strings.ContainsAny(s, "/%") {
		return []string{`must not be "." or "..", nor contain "/" or "%"`}
	}
	return nil
}

// validateLabelSelector checks a selector and gives it in a form that can be applied.
func (p *problems) validateLabelSelector(at string, s *metav1.LabelSelector) (labels.Selector, bool) {
	if s == nil {
		return labels.Nothing(), true
	}
	before := len(p.list)
	p.validateLabels(at+".matchLabels", s.MatchLabels)
	for i, e := range s.MatchExpressions {
		path := api.IndexPath(at+".matchExpressions", i)
		p.requireName(path+".key", e.Key, content.IsLabelKey)
		switch e.Operator {
		default:
			p.requireEnum(path+".operator", string(e.Operator), "In", "NotIn", "Exists", "DoesNotExist")
		case metav1.LabelSelectorOpIn, metav1.LabelSelectorOpNotIn:
			if len(e.Values) == 0 {
				p.add(api.CodeRequired, path+".values", "", "is required with operator %s", e.Operator)
			}
		case metav1.LabelSelectorOpExists, metav1.LabelSelectorOpDoesNotExist:
			if len(e.Values) > 0 {
				p.add(api.CodeImmutable, path+".values", "remove it", "must not be set with operator %s", e.Operator)
			}
		}
		for j, v := range e.Values {
			p.validateFormat(api.IndexPath(path+".values", j), v, content.IsLabelValue)
		}
	}
	sel, err := metav1.LabelSelectorAsSelector(s)
	return sel, err == nil && len(p.list) == before
}
