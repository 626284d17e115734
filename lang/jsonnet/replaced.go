package jsonnet

import (
	"bytes"
	"slices"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// warnOfReplacedSettings reports the overrides in calls of writ.environment that drop
// a part of a setting.
func (e *evaluation) warnOfReplacedSettings() {
	if !slices.ContainsFunc(lang.FilesOf(e.reader.Reads()), e.mentionsEnvironment) {
		return
	}

	r := newResolver(e.vm)
	r.calls = new([]libraryCall)
	seen := map[ast.Node]bool{}
	r.followAll(thunk{node: e.node}, seen)
	for _, call := range slices.Clone(*r.calls) {
		r.followAll(call.arguments.vars["spec"], seen)
	}

	var found diag.List
	for _, call := range slices.Clone(*r.calls) {
		if call.function == "environment" {
			found = append(found, r.findReplacedSettings(call)...)
		}
	}
	e.reader.Warn(diag.Deduplicate(found)...)
}

func (e *evaluation) mentionsEnvironment(file string) bool {
	if lang.IsLibrary(file) {
		return false
	}
	data, _ := e.reader.ReadFile(file)
	return bytes.Contains(data, []byte(".environment"))
}

func (r *resolver) findReplacedSettings(call libraryCall) diag.List {
	all := r.follow(call.arguments.vars["all"], 0)
	of := r.follow(call.arguments.vars["of"], 0)

	// Each environment is added to all, so that +: keeps what it extends.
	var environments lang.Value
	names, _, _ := listDeclarations(of)
	for _, name := range names {
		settings := slices.Concat(r.followField(of, name), all)
		environments = environments.With(name, r.sketch(settings, maxOptionDepth))
	}
	return lang.FindReplacedSettings(r.sketch(all, maxOptionDepth), environments)
}
