package check

import (
	"maps"
	"slices"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/binding"
)

// commonEntries are those of the standard classes.
var commonEntries = []string{
	"access-key-id", "bucket", "database", "endpoint", "host", "password", "port", "provider", "region",
	"secret-access-key", "type", "uri", "url", "username", "virtual-host",
}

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
		found = append(found, checkCommonEntries(d, g)...)
	}
	return found
}

// checkCommonEntries reports the variables with an entry that an unknown class is unlikely to have.
func checkCommonEntries(d *api.Dependency, g checked) (found []Finding) {
	known := commonEntries
	if b := d.Spec.Binding; b != nil {
		known = slices.Concat(known, slices.Collect(maps.Keys(b.Entries)), slices.Collect(maps.Keys(b.Keys)))
	}

	for _, variable := range slices.Sorted(maps.Keys(d.Spec.ListVariables())) {
		for _, name := range binding.ListReferences(d.Spec.ListVariables()[variable]) {
			if slices.Contains(known, name) {
				continue
			}

			severity := Error
			p := binding.DescribeUnknownEntry(name, api.FieldPath(".spec.env", variable), known)
			if api.Nearest(name, known) == "" {
				severity = Warning
				p.Message += ", unless class " + d.Spec.NameClass() + " adds it, which is not among the documents"
			}
			found = append(found, finding(severity, g.object.Key(), g.origin, *p))
		}
	}
	return found
}
