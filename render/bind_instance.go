package render

import (
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
)

// completeClasses gives each Dependency on a named instance the class of that instance.
func (x *binder) completeClasses() {
	getState := sync.OnceValue(func() access.State { return x.indexDeclarations(nil) })
	for i, doc := range x.documents {
		d := DecodeDependency(doc.Object)
		if d == nil || d.Spec.Target.Use == "" || d.Spec.Target.Class != "" {
			continue
		}

		instance := api.ServiceInstanceKind.Key(d.Namespace, d.Spec.Target.Use)
		declared := access.FindDeclaration(getState(), instance)
		if declared == nil {
			p := access.DescribeMissingInstance(getState(), instance)
			p.Code = api.CodeInstance
			p.Message += " in these documents; an instance of another release also needs its class here"
			x.report(doc, p)
			continue
		}

		x.edit(&x.documents[i], func(tree map[string]any) error {
			return unstructured.SetNestedField(tree, declared.Spec.Class, "spec", "target", "class")
		})
	}
}

// identifyTarget returns the part of a target that decides a consumer's variables. A named
// instance gets the form of the shorthand that has its name, so that naming it restarts no consumer.
func identifyTarget(d *api.Dependency) api.DependencyTarget {
	target := d.Spec.Target
	target.Params = nil // they change the instance, not its address

	key, isShared := strings.CutPrefix(target.Use, target.Class+"-")
	switch {
	case target.Use == d.Name:
		return api.DependencyTarget{Class: target.Class}
	case isShared && key == api.InstanceShared:
		return api.DependencyTarget{Class: target.Class, Instance: api.InstanceShared}
	case isShared:
		return api.DependencyTarget{Class: target.Class, Instance: api.InstanceShared, Key: key}
	}
	return target
}
