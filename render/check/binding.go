package check

import (
	"maps"
	"slices"
	"sync"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/binding"
	"github.com/writ-dev/writ/stdlib"
)

// listStandardEntries caches stdlib.ListClassEntries.
var listStandardEntries = sync.OnceValue(stdlib.ListClassEntries)

// checkBinding checks what the server does not when it admits a Dependency: variables that
// are set twice, the Secret of an existing service, and the variables of a class that the documents lack.
func checkBinding(state access.State, g checked) (found []Finding) {
	if !api.DependencyKind.Is(g.object) {
		return nil
	}
	d, err := api.Decode[api.Dependency](g.object)
	if err != nil {
		return nil
	}

	for _, p := range access.CheckSharedVariables(state, d) {
		found = append(found, finding(Error, g.object.Key(), g.origin, p))
	}
	if d.Spec.NameClass() == "" {
		return found
	}

	if _, problem := access.ReadLogin(state, d); problem != nil && problem.Code != api.CodeNotFound {
		found = append(found, finding(Error, g.object.Key(), g.origin, *problem))
	}

	if _, hasClass := state.Get(api.ServiceClassKind.Key("", d.Spec.NameClass())); !hasClass {
		found = append(found, checkLikelyEntries(d, g)...)
	}
	return found
}

// checkLikelyEntries reports the variables with an entry that a class outside the documents
// is unlikely to have. Only a typo of a standard class's entry is an error.
func checkLikelyEntries(d *api.Dependency, g checked) (found []Finding) {
	known, isStandard := listLikelyEntries(d)
	variables := d.Spec.ListVariables()
	for _, variable := range slices.Sorted(maps.Keys(variables)) {
		for _, name := range binding.ListReferences(variables[variable]) {
			if slices.Contains(known, name) {
				continue
			}

			severity := Error
			p := binding.DescribeUnknownEntry(name, api.FieldPath(".spec.env", variable), known)
			if !isStandard || api.Nearest(name, known) == "" {
				severity = Warning
				p.Message += ", unless class " + d.Spec.NameClass() + " adds it, which is not among the documents"
			}
			found = append(found, finding(severity, g.object.Key(), g.origin, *p))
		}
	}
	return found
}

// listLikelyEntries returns the entries of a Dependency if its class is the standard one of
// that name. For any other name, it returns those of all standard classes.
func listLikelyEntries(d *api.Dependency) (known []string, isStandard bool) {
	known = binding.ListCommonEntries()
	if b := d.Spec.Binding; b != nil {
		known = slices.AppendSeq(known, maps.Keys(b.Entries))
		known = slices.AppendSeq(known, maps.Keys(b.Keys))
	}

	standard := listStandardEntries()
	if own, ok := standard[d.Spec.NameClass()]; ok {
		return append(known, own...), true
	}
	for _, entries := range standard {
		known = append(known, entries...)
	}
	return known, false
}
