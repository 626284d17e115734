package check

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/content"
	"github.com/writ-dev/writ/render/internal/resolve"
)

// inspectContent returns what a document defines and refers to, and the warnings about its texts.
func inspectContent(o object.Object) (*resolve.Facts, []api.Problem) {
	facts, warnings, _ := inspectTexts(o, false)
	return facts, warnings
}

// inspectTexts is inspectContent. Texts are plain if they have neither hosts nor warnings,
// and are not searched if that is known.
func inspectTexts(o object.Object, isKnownPlain bool) (_ *resolve.Facts, _ []api.Problem, isPlain bool) {
	if o.Kind() == api.Definition.Kind {
		// CRDs are large, and their texts are documentation.
		var root reference.Node
		if bytes.Contains(o.JSON(), []byte(`"clientConfig"`)) {
			root.Value = o.Tree()
		}
		return resolve.Collect(o.Key(), root, nil), nil, true
	}

	root := reference.Node{Value: o.Tree()}
	if isKnownPlain {
		return resolve.Collect(o.Key(), root, nil), nil, true
	}

	found := content.Check(o.Key(), root)
	return resolve.Collect(o.Key(), root, found.Hosts), found.Warnings, len(found.Hosts)+len(found.Warnings) == 0
}

func listFacts(seen []*looked) []*resolve.Facts {
	facts := make([]*resolve.Facts, len(seen))
	for i, l := range seen {
		facts[i] = l.facts
	}
	return facts
}

// references warns of references to nothing, of conflicting routes, and of replicas that
// an autoscaler sets.
func (c *checker) references(documents []render.Document, index *resolve.Index) {
	r := &referrer{services: map[object.Key]bool{}}
	for _, d := range documents {
		if api.Service.Is(d.Object) {
			r.services[d.Object.Key()] = true
		}
	}

	r.scaled = index.ListScaled()
	for i, d := range documents {
		var unresolved []api.Problem
		r.found, unresolved = index.Check(i)
		for _, p := range unresolved {
			c.add(finding(Note, d.Object.Key(), d.Origin, p))
		}
		r.document(d.Object)
		c.problems(d, Warning, r.found)
	}
}

// referrer checks Dependencies and scaled workloads.
type referrer struct {
	services map[object.Key]bool
	// scaled are the workloads with an autoscaler, and its name.
	scaled map[object.Key]string
	found  []api.Problem
}

func (r *referrer) warn(path, hint, format string, args ...any) {
	r.found = append(r.found, api.Problem{Code: CodeReference, Path: path, Message: fmt.Sprintf(format, args...), Hint: hint})
}

func (r *referrer) document(o object.Object) {
	if k := o.Key(); k.Group == api.Group && k.Kind == "Dependency" {
		if d, _ := api.Decode[api.Dependency](o); d != nil && d.Spec.Target.Service != nil {
			r.dependency(cmp.Or(d.Spec.Target.Service.Namespace, k.Namespace), d.Spec.Target.Service.Name)
		} else if d != nil && d.Spec.Target.External != nil {
			r.checkExternalHost(d.Spec.Target.External.Host)
		}
	}
	if name, ok := r.scaled[o.Key()]; ok {
		if spec, _ := o.Tree()["spec"].(map[string]any); spec["replicas"] != nil {
			r.warn(".spec.replicas", "remove it; with the standard library, set replicas: null", "the HorizontalPodAutoscaler %s sets the replicas, and every apply would undo that", name)
		}
	}
}

// dependency warns of a Service that is not among the documents when one is whose
// name was probably meant.
func (r *referrer) dependency(namespace, name string) {
	if r.services[api.Service.Key(namespace, name)] {
		return
	}
	var near string
	for k := range r.services {
		if k.Namespace == namespace && mistyped(name, k.Name) {
			near = max(near, k.Name)
		}
	}
	if near != "" {
		r.warn(".spec.target.service.name", "did you mean "+near+"?", "no document defines Service %s", name)
	}
}

// checkExternalHost warns of a host such as "db.shop" that is probably meant to
// be the Service db in the namespace shop.
func (r *referrer) checkExternalHost(host string) {
	name, namespace, _ := strings.Cut(host, ".")
	if key := api.Service.Key(namespace, name); r.services[key] || key == api.Service.Key(api.APIServiceNamespace, api.APIServiceName) {
		r.warn(".spec.target.external.host", "for the Service, use "+namespace+"/"+name, "%s is declared as a host outside the cluster", host)
	}
}

// mistyped reports whether two names have the same letters in another order, or one
// has a letter more. Other letters, as in shop-eu and shop-us, are other names, and so
// are other numbers.
func mistyped(a, b string) bool {
	if len(a) > len(b)+1 || len(b) > len(a)+1 {
		return false
	}
	digits := func(r rune) rune {
		if unicode.IsDigit(r) {
			return r
		}
		return -1
	}
	if strings.Map(digits, a) != strings.Map(digits, b) {
		return false
	}
	if len(a) > len(b) {
		a, b = b, a
	}
	if len(a) < len(b) {
		for i := range b {
			if a == b[:i]+b[i+1:] {
				return true
			}
		}
		return false
	}
	return slices.Equal(slices.Sorted(slices.Values([]byte(a))), slices.Sorted(slices.Values([]byte(b))))
}
