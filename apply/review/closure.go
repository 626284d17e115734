package review

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// Closure lists the objects that a Dependency provisions or releases in one
// environment.
type Closure struct {
	// Environment is the name of the environment.
	Environment string `json:"environment,omitempty"`
	// Closure names the Dependency and the objects.
	apply.Closure
	// Unknown, if set, explains why the objects cannot be listed.
	Unknown string `json:"unknown,omitempty"`
}

// expansion is the closure of a Dependency in one rendering.
type expansion struct {
	objects []api.ProvisionedObject
	problem string
	// dependency is nil if the documents lack it.
	dependency *api.Dependency
}

// expandClosures predicts, from the classes among the documents, what a plan
// learns from its dry run.
func expandClosures(b *render.Bundle) map[string]expansion {
	var objects []object.Object
	for _, d := range documents(b) {
		if d.Object.Group() == api.Group {
			objects = append(objects, d.Object)
		}
	}
	state, all := access.NewObjects(objects), map[string]expansion{}
	for _, d := range access.ListDependencies(state, "") {
		if !d.Spec.Target.Provisions() {
			all[d.Namespace+"/"+d.Name] = expansion{dependency: d}
			continue
		}
		e := expansion{dependency: d}
		provisions, problems := access.ExpandClosure(state, d, func(_, label string) string { return label })
		if len(problems) > 0 {
			e.problem = problems[0].Message
		}
		for _, p := range provisions {
			for _, o := range p.Objects {
				retained := api.PersistentVolumeClaim.Is(o) && p.Dependency.Spec.DeletionPolicy != "delete"
				e.objects = append(e.objects, api.ProvisionedObject{Group: o.Group(), Kind: o.Kind(), Name: o.Name(), Retained: retained})
			}
		}
		all[d.Namespace+"/"+d.Name] = e
	}
	return all
}

func (e expansion) subtract(other expansion) []api.ProvisionedObject {
	return slices.DeleteFunc(slices.Clone(e.objects), func(x api.ProvisionedObject) bool {
		return slices.ContainsFunc(other.objects, func(y api.ProvisionedObject) bool { return x.Key("") == y.Key("") })
	})
}

func compareClosures(p Pair) (closures []Closure) {
	old, next := expandClosures(p.Old), expandClosures(p.New)
	both := maps.Clone(old)
	maps.Copy(both, next)
	for _, name := range slices.Sorted(maps.Keys(both)) {
		was, is := old[name], next[name]
		c := Closure{Environment: p.Environment, Closure: apply.Closure{Dependency: name}}
		if was.problem != is.problem {
			c.Unknown = cmp.Or(is.problem, was.problem)
		} else {
			c.Added, c.Released = is.subtract(was), was.subtract(is)
		}
		if access.KeepsOldData(was.dependency, is.dependency) {
			c.RetainData()
		}
		if len(c.Added)+len(c.Released) > 0 || c.Unknown != "" {
			closures = append(closures, c)
		}
	}
	return closures
}

func (r *Review) formatClosures() (lines []string) {
	for _, c := range r.Closures {
		name := strings.TrimPrefix(c.Environment+": ", ": ") + c.Dependency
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
