// Package subset narrows an environment to some workloads and all that they depend on.
//
// A document is left out only if it belongs to workloads, and all of those are left out.
// What belongs to none, such as a quota or an operator's resource, stays, since nothing
// shows that it is not needed.
package subset

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// Result is a narrowed list of documents.
type Result struct {
	Documents []render.Document
	// Kept and LeftOut are workloads.
	Kept, LeftOut []object.Key
	// Others counts the other documents that are left out.
	Others int
	// HasDependencies says that the whole list has at least one Dependency.
	HasDependencies bool
}

// findWorkloads resolves names of the form NAME or KIND/NAME. A name stands for all
// workloads that have it.
func (g *graph) findWorkloads(names []string) (found []object.Key, err error) {
	for _, name := range names {
		matches := slices.DeleteFunc(slices.Clone(g.workloads), func(w object.Key) bool { return !isNamed(w, name) })
		if len(matches) == 0 {
			return nil, g.explainUnknown(name)
		}
		found = append(found, matches...)
	}
	return found, nil
}

// isNamed takes the spellings of a kind that kubectl does.
func isNamed(w object.Key, name string) bool {
	spelling, name, hasKind := strings.Cut(name, "/")
	if !hasKind {
		return spelling == w.Name
	}

	kind, _ := api.Lookup(w.Group, w.Kind)
	spellings := append([]string{strings.ToLower(w.Kind), kind.Resource}, kind.ShortNames...)
	return name == w.Name && slices.Contains(spellings, strings.ToLower(spelling))
}

func (g *graph) explainUnknown(name string) error {
	const maxListed = 10

	var known []string
	for _, w := range g.workloads {
		if strings.Contains(name, "/") {
			known = append(known, w.Kind+"/"+w.Name)
		} else {
			known = append(known, w.Name)
		}
	}

	hint := "name one of " + phrase.JoinFirst(known, maxListed)
	if nearest := api.Nearest(name, known); nearest != "" {
		hint = "did you mean " + nearest + "?"
	}
	if len(known) == 0 {
		hint = "remove --only"
	}
	return diag.List{{Code: "PROJECT", Message: fmt.Sprintf("the environment has no workload %.100q", name), Hint: hint}}
}

// narrow keeps some workloads, with their parts and transitive dependencies.
func (g *graph) narrow(roots []object.Key) (Result, error) {
	needed := map[object.Key]bool{}
	collect(needed, roots, g.parts, g.uses)
	for jobs := g.listSupportingJobs(needed); len(jobs) > 0; jobs = g.listSupportingJobs(needed) {
		collect(needed, jobs, g.parts, g.uses)
	}

	owned := map[object.Key]bool{}
	collect(owned, g.workloads, g.parts, g.uses)
	for _, d := range g.documents {
		// An unused class is no part of a workload either, but nothing else can need it.
		if k := d.Object.Key(); !owned[k] && k.Group != api.Group {
			collect(needed, []object.Key{k}, g.parts)
		}
	}

	var r Result
	for _, d := range g.documents {
		k := d.Object.Key()
		r.HasDependencies = r.HasDependencies || api.DependencyKind.Is(d.Object)
		switch {
		case needed[k] && isWorkload(k):
			r.Kept = append(r.Kept, k)
		case isWorkload(k):
			r.LeftOut = append(r.LeftOut, k)
		case !needed[k]:
			r.Others++
		}
		if !needed[k] {
			continue
		}

		trimmed, err := g.trimRoute(d.Object, needed)
		if err != nil {
			return Result{}, err
		}
		d.Object = trimmed
		r.Documents = append(r.Documents, d)
	}
	return r, nil
}

// listSupportingJobs returns the Jobs, such as migrations, that prepare or test what is
// needed: they share an instance with it, or use nothing else.
func (g *graph) listSupportingJobs(needed map[object.Key]bool) (jobs []object.Key) {
	instances := map[object.Key]bool{}
	for _, w := range g.workloads {
		if needed[w] {
			collect(instances, g.instances[w])
		}
	}

	for _, w := range g.workloads {
		if needed[w] || w != api.Job.Key(w.Namespace, w.Name) {
			continue
		}

		used := g.listUsedWorkloads(w)
		sharesInstance := slices.ContainsFunc(g.instances[w], func(k object.Key) bool { return instances[k] })
		usesOthers := slices.ContainsFunc(used, func(k object.Key) bool { return !needed[k] })
		if sharesInstance || len(used) > 0 && !usesOthers {
			jobs = append(jobs, w)
		}
	}
	return jobs
}

func (g *graph) listUsedWorkloads(consumer object.Key) (used []object.Key) {
	for _, part := range g.parts[consumer] {
		for _, k := range g.uses[part] {
			if isWorkload(k) && k != consumer {
				used = append(used, k)
			}
		}
	}
	return used
}

// trimRoute removes the paths that lead only to Services which are left out.
func (g *graph) trimRoute(o object.Object, needed map[object.Key]bool) (object.Object, error) {
	if !api.Ingress.Is(o) && !reference.IsGatewayRoute(o.Key()) {
		return o, nil
	}

	isLeftOut := func(backend reference.Node) bool {
		service := api.Service.Key(cmp.Or(backend.Text("namespace"), o.Namespace()), backend.Text("name"))
		_, isDocument := g.state.Get(service)
		return isDocument && !needed[service]
	}

	tree := o.Tree()
	spec := reference.Node{Value: tree}.Get("spec")
	if isLeftOut(spec.Get("defaultBackend.service")) {
		spec.Remove("defaultBackend")
	}
	spec.RemoveItems("rules", func(rule reference.Node) bool {
		hadBackends := rule.Has("http") || len(rule.Find("backendRefs")) > 0
		rule.Get("http").RemoveItems("paths", func(path reference.Node) bool { return isLeftOut(path.Get("backend.service")) })
		rule.RemoveItems("backendRefs", isLeftOut)
		return hadBackends && !rule.Has("http.paths") && !rule.Has("backendRefs")
	})
	return object.FromTree(tree)
}

// findChanged returns the workloads that differ from those of base, or one of whose parts does.
func (g *graph) findChanged(base *graph, usesChangedImage func(object.Object) bool) (changed []object.Key) {
	differs := func(k object.Key) bool {
		now, exists := g.state.Get(k)
		old, existed := base.state.Get(k)
		if !exists || !existed {
			return exists != existed
		}
		return string(now.JSON()) != string(old.JSON()) || usesChangedImage(now)
	}

	for _, w := range g.workloads {
		parts := map[object.Key]bool{}
		collect(parts, []object.Key{w}, g.parts, base.parts)
		for k := range parts {
			if differs(k) {
				changed = append(changed, w)
				break
			}
		}
	}
	return changed
}
