package admission

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/api/validate/content"

	"github.com/writ-dev/writ/cluster/api"
)

var limitRangeStrategy = strategy{
	kind: api.LimitRange,
	defaults: func(t tree) {
		for _, l := range t.sub("spec").list("limits") {
			defaultLimits(l)
		}
	},
	validate:  typed((*problems).validateLimitRange),
	supported: allFields,
}

// defaultLimits makes the largest limit of containers the one that they get, and
// what they get the request too.
func defaultLimits(l tree) {
	if l["type"] != "Container" {
		return
	}
	for _, c := range [][2]string{{"max", "default"}, {"default", "defaultRequest"}, {"min", "defaultRequest"}} {
		for name, q := range l.sub(c[0]) {
			l.make(c[1]).init(name, q)
		}
	}
}

func (p *problems) validateLimitRange(r *corev1.LimitRange) {
	seen := map[corev1.LimitType]bool{}
	for i, l := range r.Spec.Limits {
		at := api.IndexPath(".spec.limits", i)
		if !strings.Contains(string(l.Type), "/") {
			p.requireEnum(at+".type", string(l.Type), "Container", "Pod", "PersistentVolumeClaim")
		}
		if seen[l.Type] {
			p.add(api.CodeDuplicate, at+".type", "merge the two entries", "duplicate value %s", l.Type)
		}
		seen[l.Type] = true
		if l.Type == corev1.LimitTypePod {
			p.validateNoDefaults(at+".default", l.Default)
			p.validateNoDefaults(at+".defaultRequest", l.DefaultRequest)
		}
		if l.Type == corev1.LimitTypePersistentVolumeClaim && len(l.Min)+len(l.Max) == 0 {
			p.required(at+".max.storage", "set a minimum or a maximum")
		}
		p.validateLimits(at, l)
	}
}

func (p *problems) validateNoDefaults(at string, list corev1.ResourceList) {
	if len(list) > 0 {
		p.add(api.CodeImmutable, at, "move it to type Container", "may not be specified when `type` is 'Pod'")
	}
}

// validateLimits checks that the amounts of one resource are in their order.
func (p *problems) validateLimits(at string, l corev1.LimitRangeItem) {
	order := []struct {
		name string
		list corev1.ResourceList
	}{{"min", l.Min}, {"defaultRequest", l.DefaultRequest}, {"default", l.Default}, {"max", l.Max}}
	for i, a := range order {
		for _, name := range sortedKeys(a.list) {
			low, path := a.list[name], api.FieldPath(at+"."+a.name, string(name))
			p.check(path, string(name), content.IsLabelKey(string(name)))
			if l.Type == corev1.LimitTypePod || l.Type == corev1.LimitTypeContainer {
				p.validateResourceName(path, string(name))
			}
			if low.Sign() < 0 {
				p.warnings = append(p.warnings, Problem{Code: api.CodeInvalid, Path: path, Message: low.String() + " is negative", Hint: "use 0 or more"})
			}
			for _, b := range order[i+1:] {
				if high, ok := b.list[name]; ok && low.Cmp(high) > 0 {
					p.invalid(path, "%s value %s is greater than %s value %s", a.name, low.String(), b.name, high.String())
					break
				}
			}
		}
	}
	for _, name := range sortedKeys(l.MaxLimitRequestRatio) {
		if ratio := l.MaxLimitRequestRatio[name]; ratio.Cmp(resource.MustParse("1")) < 0 {
			p.invalid(api.FieldPath(at+".maxLimitRequestRatio", string(name)), "ratio %s is less than 1", ratio.String())
		}
	}
}
