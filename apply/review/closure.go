package review

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/internal/custody"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// Closure lists the objects that are created or removed with an instance in one
// environment.
type Closure struct {
	// Environment is the name of the environment.
	Environment string `json:"environment,omitempty"`
	// Closure names the instance and the objects.
	apply.Closure
	// Unknown, if set, explains why the objects cannot be listed.
	Unknown string `json:"unknown,omitempty"`
}

// expandHolders predicts, from the classes among the documents, what a plan learns from its
// dry run. unknown has an entry for each instance that cannot be expanded.
func expandHolders(b *render.Bundle) (holders []custody.Holder, unknown map[string]Closure) {
	objects := listObjects(b)
	state := custody.IndexDeclarations(objects)
	provisioned := map[object.Key][]api.ProvisionedObject{}
	unknown = map[string]Closure{}
	for _, d := range access.ListDeclarations(state, "") {
		provisions, problems := access.ExpandDeclaration(state, d, nil)
		provisioned[d.Source()] = access.ListProvisioned(provisions)
		if len(problems) > 0 {
			c := convertClosure(custody.ClosureChange{Instance: d.Key(), Holder: d.Source()})
			c.Unknown = problems[0].Message
			unknown[c.Instance] = c
		}
	}

	for _, o := range objects {
		if api.DependencyKind.Is(o) || api.ServiceInstanceKind.Is(o) {
			holders = append(holders, custody.Holder{Object: o, Provisioned: provisioned[o.Key()]})
		}
	}
	return holders, unknown
}

func listObjects(b *render.Bundle) (objects []object.Object) {
	for _, d := range documents(b) {
		objects = append(objects, d.Object)
	}
	return objects
}

func convertClosure(c custody.ClosureChange) Closure {
	return Closure{Instance: custody.FormatName(c.Instance), Dependency: c.NameDependency(), Added: c.Added, Released: c.Released}
}

func compareClosures(p Pair) (closures []Closure) {
	before, wasUnknown := expandHolders(p.Old)
	after, isUnknown := expandHolders(p.New)

	byInstance := map[string]Closure{}
	for _, c := range custody.CompareClosures(before, after) {
		byInstance[custody.FormatName(c.Instance)] = convertClosure(c)
	}
	maps.Copy(byInstance, wasUnknown)
	maps.Copy(byInstance, isUnknown)

	for _, name := range slices.Sorted(maps.Keys(byInstance)) {
		c := byInstance[name]
		c.Environment = p.Environment
		if c.Unknown == "" || wasUnknown[name].Unknown != isUnknown[name].Unknown {
			closures = append(closures, c)
		}
	}
	return closures
}

func (r *Review) formatClosures() (lines []string) {
	for _, c := range r.Closures {
		name := strings.TrimPrefix(c.Environment+": ", ": ") + cmp.Or(c.Instance, c.Dependency)
		if c.Unknown != "" {
			lines = append(lines, fmt.Sprintf("! %s cannot be expanded from these documents (%s); see writ plan", name, c.Unknown))
		}
		for _, o := range c.Released {
			line := fmt.Sprintf("- %s releases %s %s", name, o.Kind, o.Name)
			if o.Retained {
				line += ", which is retained"
			} else if o.Kind == api.PersistentVolumeClaim.Kind {
				line += ", with its data"
			}
			lines = append(lines, line)
		}
		for _, o := range c.Added {
			lines = append(lines, fmt.Sprintf("+ %s provisions %s %s", name, o.Kind, o.Name))
		}
	}
	return lines
}
