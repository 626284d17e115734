package schema

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/builtin"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/structural"
)

// Result is what is found in one document.
type Result struct {
	// Problems are reasons for an API server to refuse the document, Warnings
	// what it accepts but is probably not meant.
	Problems, Warnings []api.Problem
}

// Check tells what is wrong with a document of a built-in kind. The rules are
// applied only when the fields have the right names and types.
func Check(k builtin.Kind, o object.Object) Result {
	if k.Removed != "" {
		message := fmt.Sprintf("%s %s is not served since Kubernetes %s", k.APIVersion, k.Kind, k.Removed)
		return Result{Problems: []api.Problem{{Code: CodeRemoved, Path: ".apiVersion", Message: message, Hint: instead(k)}}}
	}
	kind := api.Kind{Group: k.Group(), Version: path.Base(k.APIVersion), Kind: k.Kind, Namespaced: k.Namespaced}
	r := Result(admission.ValidateForKubernetes(kind, o))
	if k.Deprecated != "" {
		message := fmt.Sprintf("%s %s is deprecated since Kubernetes %s", k.APIVersion, k.Kind, k.Deprecated)
		r.Warnings = slices.Insert(r.Warnings, 0, api.Problem{Code: CodeDeprecated, Path: ".apiVersion", Message: message, Hint: instead(k)})
	}
	if kind.GVK() == api.Definition.GVK() {
		r.Problems = appendCRDProblems(r.Problems, o)
	}
	return r
}

// appendCRDProblems adds the problems of a CRD's names and schemas, except at or
// below fields that already have one.
func appendCRDProblems(known []api.Problem, o object.Object) []api.Problem {
	_, found := structural.ParseDefinition(o.Tree())
	return append(known, slices.DeleteFunc(found, func(p api.Problem) bool {
		return slices.ContainsFunc(known, func(k api.Problem) bool { return strings.HasPrefix(p.Path+".", k.Path+".") })
	})...)
}

// CheckMeta tells what is wrong with the metadata of an object of a custom
// kind.
func CheckMeta(kind string, namespaced bool, o object.Object) Result {
	return Result(admission.ValidateForKubernetes(api.Kind{Kind: kind, Namespaced: namespaced, Custom: true}, o))
}

func instead(k builtin.Kind) string {
	if k.Replacement == "" {
		return ""
	}
	return "use " + k.Replacement
}
