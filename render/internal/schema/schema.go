// Package schema knows every built-in Kubernetes kind: its fields, and the
// rules that go beyond one field. It tells whether an API server of the
// Kubernetes release of k8s.io/api in go.mod would accept a document, as far as
// the document alone decides that.
//
// The schemas are the data of cluster/builtin. The rules are those of
// cluster/admission, without Writ's restrictions. What an API server
// accepts with a warning is reported as a warning.
//
// It is pure: no files, no cluster, no clock.
package schema

import (
	"fmt"
	"regexp"
	"slices"
	"sync"

	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/builtin"
	"github.com/writ-dev/writ/cluster/structural"
)

// indexKinds runs on first use: a command that checks nothing should not pay for it.
var indexKinds = sync.OnceValue(func() map[string]builtin.Kind {
	index := map[string]builtin.Kind{}
	for _, k := range builtin.Kinds() {
		index[k.APIVersion+" "+k.Kind] = k
	}
	return index
})

// Lookup finds a built-in kind, or one that Kubernetes no longer has.
func Lookup(apiVersion, kind string) (builtin.Kind, bool) {
	k, ok := indexKinds()[apiVersion+" "+kind]
	return k, ok
}

// Kinds are the built-in kinds that Kubernetes has, sorted by apiVersion.
func Kinds() []builtin.Kind {
	return slices.DeleteFunc(slices.Clone(builtin.Kinds()), func(k builtin.Kind) bool { return k.Removed != "" })
}

// IsRemoved reports whether Kubernetes has removed some version of a kind.
func IsRemoved(kind string) bool {
	return slices.ContainsFunc(builtin.Kinds(), func(k builtin.Kind) bool { return k.Kind == kind && k.Removed != "" })
}

// Builtin reports whether all kinds of an API group are Kubernetes' own.
func Builtin(group string) bool {
	return slices.ContainsFunc(builtin.Kinds(), func(k builtin.Kind) bool { return k.Group() == group })
}

// Fields is the schema of the kind's documents, nil for a removed kind.
func Fields(k builtin.Kind) *structural.Schema {
	if k.Schema == "" {
		return nil
	}
	return admission.TypeSchema(k.Schema)
}

// Metadata is the schema of the metadata of every kind.
func Metadata() *structural.Schema { return admission.TypeSchema("meta/v1.ObjectMeta") }

// Unknown explains an apiVersion and kind that are in a built-in group but are
// no built-in kind. ok is false when the group is not built in.
func Unknown(apiVersion, kind string) (p api.Problem, ok bool) {
	g := builtin.FindGroup(apiVersion)
	if !Builtin(g) {
		return nearGroup(apiVersion, kind)
	}
	var versions, kinds []string
	for _, k := range Kinds() {
		if k.Group() != g {
			continue
		}
		kinds = append(kinds, k.Kind)
		if k.Kind == kind {
			versions = append(versions, k.APIVersion)
		}
	}
	if len(versions) > 0 {
		return api.Problem{
			Code: CodeUnknownKind, Path: ".apiVersion", Message: fmt.Sprintf("Kubernetes has no %s of %s", kind, apiVersion),
			Hint: api.UseVersion(versions[len(versions)-1]),
		}, true
	}
	p = api.Problem{Code: CodeUnknownKind, Path: ".kind", Message: fmt.Sprintf("Kubernetes has no %s of %s", kind, apiVersion)}
	for _, k := range Kinds() {
		if k.Kind == kind {
			p.Path, p.Hint = ".apiVersion", api.UseVersion(k.APIVersion)
		}
	}
	if near := api.Nearest(kind, kinds); p.Hint == "" && near != "" {
		p.Hint = api.DidYouMean(near)
	}
	return p, true
}

var plainGroup = regexp.MustCompile(`^([A-Za-z0-9]+|(core|apps|batch|policy)\.k8s\.io)$`)

// nearGroup finds a built-in kind whose group was probably meant.
func nearGroup(apiVersion, kind string) (api.Problem, bool) {
	for _, k := range Kinds() {
		if k.Kind == kind && api.Nearest(apiVersion, []string{k.APIVersion}) != "" {
			return api.Problem{
				Code: CodeUnknownKind, Path: ".apiVersion", Message: fmt.Sprintf("there is no %s of %s in Kubernetes", kind, apiVersion),
				Hint: api.DidYouMean(k.APIVersion),
			}, true
		}
	}

	// The group of a CRD has a dot, so "core" or "rbac" cannot be one.
	if plainGroup.MatchString(builtin.FindGroup(apiVersion)) {
		for _, k := range Kinds() {
			if k.Kind == kind {
				return api.Problem{
					Code: CodeUnknownKind, Path: ".apiVersion", Message: fmt.Sprintf("Kubernetes has no %s of %s", kind, apiVersion),
					Hint: api.UseVersion(k.APIVersion),
				}, true
			}
		}
	}
	return api.Problem{}, false
}

// The codes of problems that only this package reports.
const (
	CodeUnknownKind = "UnknownKind"
	CodeRemoved     = "RemovedAPI"
	CodeDeprecated  = admission.CodeDeprecated
)
