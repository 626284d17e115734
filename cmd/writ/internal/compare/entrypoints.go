package compare

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// matchRenamed moves a root of before to the name that it has in after, and returns the
// former names. A root is renamed if only its name is gone, and a new one has most of
// its objects.
func matchRenamed(before, after map[project.Part]*render.Bundle, deployed []string) map[project.Part]string {
	listOnly := func(in, other map[project.Part]*render.Bundle) []project.Part {
		parts := slices.SortedFunc(maps.Keys(in), func(a, b project.Part) int {
			return cmp.Or(strings.Compare(a.Environment, b.Environment), strings.Compare(a.Unit, b.Unit))
		})
		return slices.DeleteFunc(parts, func(p project.Part) bool { return other[p] != nil || !slices.Contains(deployed, p.Unit) })
	}
	renamed := map[project.Part]string{}
	for _, part := range listOnly(after, before) {
		objects := map[object.Key]string{}
		for _, d := range after[part].Documents {
			objects[d.Object.Key()] = string(d.Object.JSON())
		}
		var best project.Part
		most := -1
		for _, candidate := range listOnly(before, after) {
			common, equal := 0, 0
			for _, d := range before[candidate].Documents {
				if text, ok := objects[d.Object.Key()]; ok {
					if common++; text == string(d.Object.JSON()) {
						equal++
					}
				}
			}
			if candidate.Environment == part.Environment && findCluster(candidate) == findCluster(part) &&
				2*common > max(len(objects), len(before[candidate].Documents)) && equal > most {
				best, most = candidate, equal
			}
		}
		if most >= 0 {
			before[part], renamed[part] = before[best], best.Unit
			delete(before, best)
		}
	}
	return renamed
}

// findCluster returns the remote cluster of a part, or "".
func findCluster(p project.Part) string {
	_, cluster, _ := strings.Cut(p.Unit, "@")
	return cluster
}

// dropIdleHooks removes the hooks of the Applications and HelmReleases that do not change.
// Each of them is a release of its own.
func dropIdleHooks(r *review.Review, next *project.Result) {
	changed, runs := map[object.Key]bool{}, map[object.Key]bool{}
	for _, g := range r.Groups {
		for _, o := range g.Objects {
			changed[o.Key] = true
		}
	}
	for _, p := range next.Programs {
		isIdle := p.Target.Settings.Overrides != nil && !slices.ContainsFunc(p.Bundle.Documents, func(d render.Document) bool { return changed[d.Object.Key()] })
		for _, d := range p.Bundle.Documents {
			runs[d.Object.Key()] = runs[d.Object.Key()] || !isIdle
		}
	}
	r.Hooks = slices.DeleteFunc(r.Hooks, func(h review.Hook) bool {
		mayRun, isKnown := runs[h.Key]
		return isKnown && !mayRun
	})
}

// tolerateInherited accepts the validation errors that the base has too, and removes them
// from its failures: its documents are all there. Flux and Argo CD deploy the rest of a
// repository despite such errors.
func tolerateInherited(failures map[string]diag.List) func(string, diag.Diagnostic) bool {
	inherited := maps.Clone(failures)
	return func(environment string, d diag.Diagnostic) bool {
		isSame := func(old diag.Diagnostic) bool {
			return old.Code == d.Code && old.Object == d.Object && old.Path == d.Path && old.Message == d.Message
		}
		failures[environment] = slices.DeleteFunc(slices.Clone(failures[environment]), isSame)
		return slices.ContainsFunc(inherited[environment], isSame)
	}
}
