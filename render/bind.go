package render

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Bind returns the bundle as an environment has it, or b if that is the same:
//
//   - Dependencies on a named instance have its class.
//   - Dependencies on a class lead to the environment's providers.
//   - Those on an operator's class lead to its Service, and its objects are documents.
//   - A workload with variables or such a provider has a digest of them in its pod template.
//   - Each provisioned instance has a ServiceInstance; see [Bundle.ExpandShorthands].
//
// classes are the ServiceClasses and Blueprints that are not among the documents.
func (b *Bundle) Bind(providers []Provider, classes ...object.Object) (*Bundle, error) {
	if !slices.ContainsFunc(b.Documents, func(d Document) bool { return api.DependencyKind.Is(d.Object) || api.ServiceInstanceKind.Is(d.Object) }) {
		return b, nil
	}

	x := &binder{documents: slices.Clone(b.Documents)}
	x.completeClasses()
	x.applyProviders(providers)
	x.expandOperators(classes)
	x.stampConsumers()
	x.expandShorthands(classes)
	if !x.isChanged {
		return b, x.errs.Err()
	}

	documents, err := Unite(x.documents)
	if err != nil {
		return b, err
	}
	bound := *b
	bound.Documents = documents
	bound.Digest = digest(documents)
	return &bound, x.errs.Err()
}

// binder changes a copy of a bundle's documents.
type binder struct {
	documents []Document
	isChanged bool
	errs      diag.List
}

func (x *binder) report(doc Document, problems ...api.Problem) {
	for _, p := range problems {
		x.errs = append(x.errs, diag.Diagnostic{Code: p.Code, Pos: doc.Origin.Field(p.Path), Object: doc.Object.Key().String(), Path: p.Path, Message: p.Message, Hint: p.Hint})
	}
}

// edit changes the tree of a document.
func (x *binder) edit(doc *Document, change func(tree map[string]any) error) {
	tree := doc.Object.Tree()
	err := change(tree)
	if err != nil {
		x.report(*doc, api.Problem{Code: api.CodeInvalid, Message: err.Error()})
		return
	}

	edited, err := object.FromTree(tree)
	if err != nil {
		x.report(*doc, api.Problem{Code: api.CodeInvalid, Message: err.Error()})
		return
	}
	doc.Object = edited
	x.isChanged = true
}

// retarget sets the target and the binding of a Dependency. locate returns the position
// of a field of either.
func (x *binder) retarget(doc *Document, spec api.DependencySpec, locate func(field string) diag.Position) {
	dropped := ""
	if !spec.Target.Provisions() {
		dropped = "deletionPolicy"
	}
	rewriteSpec(x, doc, spec, dropped, locate)
}

// rewriteSpec sets the fields of a document's spec that spec has, except the consumer, and
// removes the field dropped, unless that name is empty.
func rewriteSpec[T api.DependencySpec | api.ServiceInstanceSpec](x *binder, doc *Document, spec T, dropped string, locate func(field string) diag.Position) {
	x.edit(doc, func(tree map[string]any) error {
		text, err := json.Marshal(spec)
		if err != nil {
			return err
		}
		written, err := lang.ParseJSON("", text)
		if err != nil {
			return err
		}

		source := doc.Origin.Value()
		sourceSpec := source.Get("spec")
		if dropped != "" {
			unstructured.RemoveNestedField(tree, "spec", dropped)
			sourceSpec = sourceSpec.Without(dropped)
		}

		for _, f := range written.Fields {
			if f.Name == "consumer" {
				continue
			}

			value, err := object.Unmarshal(f.Value.AppendJSON(nil))
			if err == nil {
				err = unstructured.SetNestedField(tree, value, "spec", f.Name)
			}
			if err != nil {
				return err
			}
			sourceSpec = sourceSpec.Without(f.Name).With(f.Name, placeValue(f.Value, locate(f.Name), locate))
		}
		doc.Origin = NewOrigin(doc.Origin.Pos, doc.Origin.Path, source.With("spec", sourceSpec))
		return nil
	})
}

// placeValue gives a value and all that is in it a position. locate, if it is set, returns
// those of its own fields.
func placeValue(v lang.Value, pos diag.Position, locate func(field string) diag.Position) lang.Value {
	v.Pos = pos
	for i, item := range v.Items {
		v.Items[i] = placeValue(item, pos, nil)
	}

	for i, f := range v.Fields {
		at := pos
		if locate != nil {
			at = locate(f.Name)
		}
		v.Fields[i] = lang.Field{Name: f.Name, Value: placeValue(f.Value, at, nil)}
	}
	return v
}

// DecodeDependency returns nil for any other document, and for one that the checks reject.
func DecodeDependency(o object.Object) *api.Dependency {
	if !api.DependencyKind.Is(o) {
		return nil
	}

	d, err := api.Decode[api.Dependency](o)
	if err != nil {
		return nil
	}
	return d
}

// expandOperators replaces each instance of an operator's class by its objects, and points
// its consumers at the operator's Service.
func (x *binder) expandOperators(classes []object.Object) {
	state := x.indexDeclarations(classes)
	plans := map[object.Key]*access.OperatorPlan{}
	for _, d := range access.ListDeclarations(state, "") {
		if access.FindClassOperator(state, d.Spec.Class) != nil {
			plans[d.Key()] = x.addOperated(state, d)
		}
	}
	if len(plans) == 0 {
		return
	}

	for i, doc := range x.documents {
		d := DecodeDependency(doc.Object)
		if plan := plans[access.InstanceKey(d)]; plan != nil && plan.Binding.Class == d.Spec.Target.Class {
			pos := doc.Origin.Field(".spec.target.class")
			x.retarget(&x.documents[i], api.DependencySpec{Target: plan.Target, Binding: &plan.Binding}, func(string) diag.Position { return pos })
		}
	}
	x.remove(func(k object.Key) bool { return plans[k] != nil })
}

// addOperated adds the objects of an operator's instance. It returns nil after reporting an error.
func (x *binder) addOperated(state access.State, d *access.Declaration) *access.OperatorPlan {
	source := x.documents[slices.IndexFunc(x.documents, func(doc Document) bool { return doc.Object.Key() == d.Source() })]
	plan, problems := access.ExpandOperated(state, d)
	if len(problems) > 0 {
		x.report(source, problems...)
		return nil
	}

	origin := Origin{Pos: source.Origin.Field(d.Path() + ".class")}
	for _, o := range plan.Objects {
		x.documents = append(x.documents, Document{Object: o, Origin: origin, Unplaced: source.Unplaced})
	}
	return plan
}

// indexDeclarations returns the documents of Writ's kinds together with some classes.
func (x *binder) indexDeclarations(classes []object.Object) access.State {
	objects := slices.Clone(classes)
	for _, d := range x.documents {
		if d.Object.Group() == api.Group {
			objects = append(objects, d.Object)
		}
	}
	return access.NewObjects(objects)
}

func (x *binder) remove(isRemoved func(object.Key) bool) {
	count := len(x.documents)
	x.documents = slices.DeleteFunc(x.documents, func(d Document) bool { return isRemoved(d.Object.Key()) })
	x.isChanged = x.isChanged || len(x.documents) < count
}

// stampConsumers makes a change of a workload's variables or providers a change of its pods.
func (x *binder) stampConsumers() {
	declarations := map[object.Key][]byte{}
	for _, doc := range x.documents {
		d := DecodeDependency(doc.Object)
		if d == nil || !d.Spec.HasVariables() && d.Spec.Binding == nil {
			continue
		}

		text, _ := json.Marshal(api.DependencySpec{Target: identifyTarget(d), BindingName: d.Name, Env: d.Spec.Env, Binding: d.Spec.Binding})
		declarations[access.ConsumerKey(d)] = append(declarations[access.ConsumerKey(d)], text...)
	}

	for i, doc := range x.documents {
		text := declarations[doc.Object.Key()]
		if text == nil {
			continue
		}
		template, at := api.PodTemplate(doc.Object)
		if template == nil {
			continue
		}

		path := append(strings.Split(at, ".")[1:], "metadata", "annotations", api.AnnotationVariables)
		x.edit(&x.documents[i], func(tree map[string]any) error {
			return unstructured.SetNestedField(tree, fmt.Sprintf("%.8x", sha256.Sum256(text)), path...)
		})
	}
}
