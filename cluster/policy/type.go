package policy

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/expression"
)

// request is the type of the variable request: the AdmissionRequest without the
// objects.
var (
	gvkType = record("GroupVersionKind", map[string]*expression.Type{"group": expression.StringType, "version": expression.StringType, "kind": expression.StringType})
	gvrType = record("GroupVersionResource", map[string]*expression.Type{"group": expression.StringType, "version": expression.StringType, "resource": expression.StringType})

	requestType = record("AdmissionRequest", map[string]*expression.Type{
		"kind": gvkType, "resource": gvrType, "subResource": expression.StringType,
		"requestKind": gvkType, "requestResource": gvrType, "requestSubResource": expression.StringType,
		"name": expression.StringType, "namespace": expression.StringType, "operation": expression.StringType,
		"userInfo": record("UserInfo", map[string]*expression.Type{
			"username": expression.StringType, "uid": expression.StringType, "groups": expression.ListOf(expression.StringType),
			"extra": {Kind: expression.Map, Elem: expression.ListOf(expression.StringType)},
		}),
		"dryRun": expression.BoolType, "options": expression.AnyType,
	})

	namespaceType = TypeOf(&corev1.Namespace{})
)

func record(name string, fields map[string]*expression.Type) *expression.Type {
	return &expression.Type{Kind: expression.Record, Name: "kubernetes." + name, Fields: fields}
}

// variables are what every expression may use. An object of a type is there in
// every request, else it would be without one where there is none.
func variables(object *expression.Type, params bool) []expression.Variable {
	out := []expression.Variable{
		{Name: "object", Type: object}, {Name: "oldObject", Type: object},
		{Name: "request", Type: requestType}, {Name: "namespaceObject", Type: namespaceType},
	}
	if params {
		out = append(out, expression.Variable{Name: "params", Type: expression.AnyType})
	}
	return out
}

// TypeOf is the type by which expressions know the documents of a Go type.
func TypeOf(o runtime.Object) *expression.Type { return goType(reflect.TypeOf(o), nil) }

func goType(t reflect.Type, open []reflect.Type) *expression.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch t {
	case reflect.TypeFor[metav1.Time](), reflect.TypeFor[metav1.MicroTime]():
		return &expression.Type{Kind: expression.Timestamp}
	case reflect.TypeFor[resource.Quantity](), reflect.TypeFor[intstr.IntOrString](), reflect.TypeFor[metav1.FieldsV1](), reflect.TypeFor[runtime.RawExtension]():
		return expression.AnyType
	}
	switch t.Kind() {
	case reflect.String:
		return expression.StringType
	case reflect.Bool:
		return expression.BoolType
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return &expression.Type{Kind: expression.Int}
	case reflect.Float32, reflect.Float64:
		return &expression.Type{Kind: expression.Double}
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return expression.AnyType
		}
		return expression.ListOf(goType(t.Elem(), open))
	case reflect.Map:
		return &expression.Type{Kind: expression.Map, Elem: goType(t.Elem(), open)}
	case reflect.Struct:
		if slices.Contains(open, t) {
			return expression.AnyType // it contains itself
		}
		r := record(t.PkgPath()+"."+t.Name(), map[string]*expression.Type{})
		goFields(r.Fields, t, append(open, t))
		return r
	}
	return expression.AnyType
}

func goFields(into map[string]*expression.Type, t reflect.Type, open []reflect.Type) {
	for f := range t.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case name == "-" || !f.IsExported():
		case name == "" && f.Anonymous:
			goFields(into, f.Type, open)
		case name != "":
			into[name] = goType(f.Type, open)
		}
	}
}

// maxChecked bounds the kinds that a policy is checked against.
const maxChecked = 10

// Resources are the resources that a policy names, without wildcards.
func Resources(p *admissionv1.ValidatingAdmissionPolicy) []schema.GroupResource {
	var out []schema.GroupResource
	if p.Spec.MatchConstraints == nil {
		return nil
	}
	for _, rule := range p.Spec.MatchConstraints.ResourceRules {
		for _, group := range rule.APIGroups {
			for _, name := range rule.Resources {
				r := schema.GroupResource{Group: group, Resource: name}
				if group != "*" && !strings.ContainsAny(name, "*/") && !slices.Contains(out, r) && len(out) < maxChecked {
					out = append(out, r)
				}
			}
		}
	}
	return out
}

// TypeCheck reports what the expressions of a policy that compiles get wrong about
// the fields of some kinds.
func TypeCheck(p *admissionv1.ValidatingAdmissionPolicy, kinds []api.Kind) []admissionv1.ExpressionWarning {
	var out []admissionv1.ExpressionWarning
	for _, k := range kinds {
		_, problems := compile(p, TypeOf(k.New()))
		for _, w := range problems {
			field, text := strings.TrimPrefix(w.Path, "."), fmt.Sprintf("%s, Kind=%s: %s", k.APIVersion(), k.Kind, w.Message)
			if i := slices.IndexFunc(out, func(e admissionv1.ExpressionWarning) bool { return e.FieldRef == field }); i >= 0 {
				out[i].Warning += "\n" + text
			} else {
				out = append(out, admissionv1.ExpressionWarning{FieldRef: field, Warning: text})
			}
		}
	}
	return out
}
