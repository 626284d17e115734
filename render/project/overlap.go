package project

import (
	"bytes"
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/unread"
	"github.com/writ-dev/writ/render/why"
)

// overlaps is a symmetric relation between the units that are not deployed together,
// such as a base and its overlays.
type overlaps map[string]map[string]bool

func (o overlaps) add(a, b string) {
	if a == b { // one unit has all that its entry points build
		return
	}
	for _, pair := range [][2]string{{a, b}, {b, a}} {
		if o[pair[0]] == nil {
			o[pair[0]] = map[string]bool{}
		}
		o[pair[0]][pair[1]] = true
	}
}

// findOverlaps relates the discovered units that build on the same kustomization, or that
// define an object differently. If such units would be applied together, they are conflicting
// too. They are still validated apart, so that the conflict hides no other mistake.
func (l *loader) findOverlaps(r *Result, programs []why.Rendering) (found overlaps, conflicting map[string]bool) {
	type definition struct {
		unit          string
		json          []byte
		isAlternative bool
	}
	found = overlaps{}
	conflicting = map[string]bool{}
	definitions := map[object.Key][]definition{}
	builders := map[string][]string{}
	for _, p := range programs {
		unit, language := p.Target.Unit, l.detectTarget(p.Target)
		isAlternative := l.isAlternative(r, p, language)
		for _, d := range p.Bundle.Documents {
			key, this := d.Object.Key(), definition{unit, d.Object.JSON(), isAlternative}
			for _, other := range definitions[key] {
				switch {
				case bytes.Equal(this.json, other.json):
				case isAlternative || other.isAlternative:
					found.add(unit, other.unit)
				case l.discovery != nil && unit != other.unit && !l.discovery.declared[unit]:
					found.add(unit, other.unit)
					conflicting[unit] = true
					conflicting[other.unit] = true
				}
			}
			definitions[key] = append(definitions[key], this)
		}
		if language != render.Kustomize || l.discovery == nil || isFollowed(p) || !isAlternative {
			continue
		}
		for _, file := range l.listKustomizations(p.Bundle.Reads) {
			for _, other := range builders[file] {
				found.add(unit, other)
			}
			builders[file] = append(builders[file], unit)
		}
	}
	return found, conflicting
}

// isAlternative reports whether a program may be deployed apart from the others.
func (l *loader) isAlternative(r *Result, p why.Rendering, language render.Language) bool {
	switch {
	case isFollowed(p):
		return true
	case l.discovery == nil:
		return l.Follow != nil && l.isTree() && slices.ContainsFunc(p.Bundle.Documents, isFluxKustomization)
	case slices.ContainsFunc(p.Bundle.Documents, isFluxKustomization):
		return true
	case l.discovery.declared[p.Target.Unit]:
		return false
	case l.File.Repository != nil || !l.isInScope(path.Join(l.subdir, p.Target.Entry)):
		return true
	case language == render.YAML && len(r.followed.deployed) > 0:
		return true // controllers deploy the repository, so nobody applies it as a whole
	}
	return language == render.Kustomize || language == render.Helm || l.discovery.added[p.Target.Unit] != ""
}

// isFluxKustomization reports whether a document is an entry point of a Flux cluster.
func isFluxKustomization(d render.Document) bool {
	return d.Object.Group() == "kustomize.toolkit.fluxcd.io"
}

// listKustomizations returns the kustomization files among reads, without components,
// which unrelated applications share.
func (l *loader) listKustomizations(reads []lang.Read) (files []string) {
	for _, read := range reads {
		if unread.IsKustomizationName(path.Base(read.File)) && slices.ContainsFunc(unread.ListTools(l.root.FS(), path.Dir(read.File)), func(p unread.Program) bool { return p.File == read.File && !p.Partial }) {
			files = append(files, read.File)
		}
	}
	return files
}

// groupPrograms returns sets of programs without overlaps that together cover all of
// them. Each set is maximal, so that references and CRDs resolve across units. It also
// returns the programs that would be applied together, but disagree about an object.
func (l *loader) groupPrograms(r *Result, programs []why.Rendering) (sets [][]why.Rendering, conflicting []why.Rendering) {
	if l.discovery == nil && !slices.ContainsFunc(programs, isFollowed) || len(programs) == 0 {
		return [][]why.Rendering{programs}, nil
	}
	overlapping, isConflicting := l.findOverlaps(r, programs)
	for unit := range overlapping {
		r.Overlapping = append(r.Overlapping, unit)
	}
	r.Overlapping = slices.Compact(slices.Sorted(slices.Values(r.Overlapping)))

	// What is not deployed must not satisfy the references of what is.
	var deployable, others []why.Rendering
	for _, p := range programs {
		if role := r.findRole(p.Target); role == Deployable {
			deployable = append(deployable, p)
			if isConflicting[p.Target.Unit] {
				conflicting = append(conflicting, p)
			}
		} else if !role.isPartial() {
			others = append(others, p)
		}
	}

	sets = slices.Concat(overlapping.divide(deployable), overlapping.divide(others))
	if len(sets) == 0 {
		return [][]why.Rendering{nil}, nil
	}
	return sets, conflicting
}

// divide returns maximal sets without overlaps.
func (o overlaps) divide(programs []why.Rendering) (sets [][]why.Rendering) {
	covered := map[string]bool{}
	for slices.ContainsFunc(programs, func(p why.Rendering) bool { return !covered[p.Target.Unit] }) {
		chosen, excluded := map[string]bool{}, map[string]bool{}
		for _, reuse := range []bool{false, true} {
			for _, p := range programs {
				if unit := p.Target.Unit; covered[unit] == reuse && !excluded[unit] {
					chosen[unit], covered[unit] = true, true
					for other := range o[unit] {
						excluded[other] = true
					}
				}
			}
		}
		sets = append(sets, slices.DeleteFunc(slices.Clone(programs), func(p why.Rendering) bool { return !chosen[p.Target.Unit] }))
	}
	return sets
}

// countObjects counts the distinct objects in all sets of an environment.
func (r *Result) countObjects(environment string) int {
	keys := map[object.Key]bool{}
	for _, e := range r.Environments {
		if e.Spec.Name != environment {
			continue
		}
		for _, d := range e.Documents {
			keys[d.Object.Key()] = true
		}
	}
	return len(keys)
}

// Part identifies the documents of an environment or, if Unit is set, of one unit in
// that environment.
type Part struct{ Environment, Unit string }

// Split partitions the documents of each environment into one bundle for each unit
// named in separate and one for all other units. separate must include r.Overlapping. A
// nil Result has no parts.
func (r *Result) Split(separate []string) map[Part]*render.Bundle { return r.split(separate, nil) }

// Unreferenced is the Unit of the [Part] in which [Result.SplitDeployed] collects the
// units that no entry point builds.
const Unreferenced = "(no entry point)"

func (r *Result) split(separate, unreferenced []string) map[Part]*render.Bundle {
	if r == nil {
		return nil
	}
	parts := map[Part]*render.Bundle{}
	programs := map[Part][]why.Rendering{}
	for _, e := range r.Environments {
		parts[Part{Environment: e.Spec.Name}] = e.Bundle
		programs[Part{Environment: e.Spec.Name}] = nil
	}
	if len(separate)+len(unreferenced) == 0 && len(parts) == len(r.Environments) {
		return parts
	}
	for _, p := range r.Programs {
		part := Part{Environment: p.Target.Environment}
		if slices.Contains(separate, p.Target.Unit) {
			part.Unit = p.Target.Unit
		} else if slices.Contains(unreferenced, p.Target.Unit) {
			part.Unit = Unreferenced
		}
		programs[part] = append(programs[part], p)
	}
	for part, some := range programs {
		parts[part] = r.Merge(part.Environment, some)
	}
	return parts
}

// ListOmitted returns the units that e does not contain: those in r.Overlapping, and those
// that nothing deploys.
func (r *Result) ListOmitted(e Environment) []string {
	units := slices.Clone(r.Overlapping)
	for part, role := range r.roles {
		if part.Environment == e.Spec.Name && (role == Unused || role == Unlisted) {
			units = append(units, part.Unit)
		}
	}
	slices.Sort(units)

	return slices.DeleteFunc(slices.Compact(units), func(unit string) bool {
		return slices.ContainsFunc(e.Programs, func(p why.Rendering) bool { return p.Target.Unit == unit })
	})
}

// SelectCluster returns the documents that an environment's Flux or Argo CD entry
// points deploy to one cluster. name is a root, or ROOT@NAME for a remote cluster. If
// there is no such cluster, the error lists the valid names.
func (r *Result) SelectCluster(environment, name string) (Environment, error) {
	var names []string
	var programs []why.Rendering
	for _, p := range r.Programs {
		if unit := p.Target.Unit; p.Target.Environment == environment && slices.Contains(r.followed.deployed, unit) {
			if unit = cmp.Or(unit, "."); unit == name {
				programs = append(programs, p)
			}
			names = append(names, unit)
		}
	}
	if len(programs) == 0 {
		known := strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", ")
		return Environment{}, fmt.Errorf("the entry points deploy to no cluster %s; clusters: %s", name, cmp.Or(known, "none"))
	}
	return r.mergePrograms(environment, programs)
}
