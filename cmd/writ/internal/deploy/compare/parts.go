package compare

import (
	"bytes"
	"cmp"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
	"github.com/writ-dev/writ/render/why"
)

// Labels of the parts that may not be deployed. See also project.Unreferenced.
const (
	labelUnlisted   = "(not listed)"
	labelUndeclared = "(no unit)"
	labelBase       = "(base)"
)

// part has the builds whose documents are compared as one set.
type part struct {
	before, after []project.Build
	// formerUnit is set if its unit was renamed.
	formerUnit string
	// oldOwners and newOwners are set by indexObjects.
	oldOwners, newOwners map[object.Key]*ownedObject
}

// listPairs returns a pair for each environment, and one for each unit that may go to
// another cluster than the rest.
func (c *comparison) listPairs(target string) (pairs []review.Pair) {
	if c.isBroken {
		return nil
	}

	parts := c.divideBuilds()
	matchRenamed(parts)
	if len(parts) == 0 && c.wasBroken {
		parts[project.Part{}] = &part{}
	}

	c.parts = map[string]*part{}
	keys := sortParts(parts)
	hasUnits := slices.ContainsFunc(keys, func(key project.Part) bool { return key.Unit != "" })
	for _, key := range keys {
		pair := c.newPair(key, parts[key], target)
		if !hasUnits || key.Unit != "" || pair.BaseError != nil || hasDocuments(pair.Old) || hasDocuments(pair.New) {
			c.parts[pair.Environment] = parts[key]
			pairs = append(pairs, pair)
		}
	}
	return pairs
}

func hasDocuments(b *render.Bundle) bool { return b != nil && len(b.Documents) > 0 }

// sortParts puts those last that only the base has.
func sortParts(parts map[project.Part]*part) []project.Part {
	rank := func(key project.Part) int {
		if len(parts[key].after) == 0 && len(parts[key].before) > 0 {
			return 1
		}
		return 0
	}
	return slices.SortedFunc(maps.Keys(parts), func(a, b project.Part) int {
		return cmp.Or(rank(a)-rank(b), strings.Compare(a.Environment, b.Environment), strings.Compare(a.Unit, b.Unit))
	})
}

func (c *comparison) hasEntryPoints() bool {
	return len(c.old.listDeployed())+len(c.next.listDeployed()) > 0
}

func (c *comparison) divideBuilds() map[project.Part]*part {
	parts := map[project.Part]*part{}
	before := isolateConflicts(c.hideUnselected())
	after := isolateConflicts(c.after)
	separate := c.findSeparateUnits(before, after)
	for _, m := range []*member{c.old, c.next} {
		if m.result == nil {
			continue
		}
		for _, e := range m.result.Environments {
			parts[project.Part{Environment: e.Spec.Name}] = &part{}
		}
		for _, unit := range m.result.Overlapping {
			separate[unit] = true
		}
	}

	findPart := func(b project.Build) *part {
		key := project.Part{Environment: b.Target.Environment}
		switch {
		case b.IsUndeclared && separate[b.Target.Unit]: // the other side may declare this name
			key.Unit = b.Target.Unit + " " + labelUndeclared
		case b.IsUndeclared:
			key.Unit = labelUndeclared
		case separate[b.Target.Unit]:
			key.Unit = b.Target.Unit
		case b.IsUnreferenced && c.hasEntryPoints():
			key.Unit = project.Unreferenced
		case b.Role == project.Unlisted:
			key.Unit = labelUnlisted
		}
		parts[key] = cmp.Or(parts[key], &part{})
		return parts[key]
	}
	for _, b := range before {
		p := findPart(b)
		p.before = append(p.before, b)
	}
	for _, b := range after {
		p := findPart(b)
		p.after = append(p.after, b)
	}
	return parts
}

// findSeparateUnits returns the discovered units whose changes another unit would hide: it
// defines the same object differently, or it keeps or takes over one that they lose.
func (c *comparison) findSeparateUnits(before, after []project.Build) map[string]bool {
	separate := map[string]bool{}
	old := c.indexCopies(before, separate)
	next := c.indexCopies(after, separate)

	isOnBothSides := func(unit string) bool {
		hasName := func(b project.Build) bool { return b.Target.Unit == unit }
		return slices.ContainsFunc(before, hasName) && slices.ContainsFunc(after, hasName)
	}

	for at, was := range old {
		is := next[at]
		differing := slices.DeleteFunc(slices.Concat(was, is), func(unit string) bool {
			return slices.Contains(was, unit) && slices.Contains(is, unit)
		})

		isRename := len(is) == len(was) && !slices.ContainsFunc(differing, isOnBothSides)
		changesCluster := slices.ContainsFunc(differing, func(unit string) bool { return findCluster(unit) != findCluster(differing[0]) })
		if len(is) == 0 || isRename && !changesCluster {
			continue
		}
		for _, unit := range differing {
			separate[unit] = true
		}
	}
	return separate
}

// indexCopies returns, for each object, the units that a tool or a controller deploys it
// from. It adds the units that disagree about an object to conflicting.
func (c *comparison) indexCopies(builds []project.Build, conflicting map[string]bool) map[placedObject][]string {
	type definition struct {
		unit   string
		object object.Object
	}

	copies := map[placedObject][]string{}
	definitions := map[placedObject][]definition{}
	for _, b := range builds {
		unit := b.Target.Unit
		isTool := b.Language == render.Helm || b.Language == render.Kustomize
		isOwnRelease := !b.IsDeclared && (isTool || c.hasEntryPoints())
		for _, d := range b.Bundle.Documents {
			at := placedObject{b.Target.Environment, d.Object.Key().String()}
			for _, other := range definitions[at] {
				if other.unit != unit && !bytes.Equal(other.object.JSON(), d.Object.JSON()) {
					conflicting[unit] = true
					conflicting[other.unit] = true
				}
			}

			definitions[at] = append(definitions[at], definition{unit, d.Object})
			if isOwnRelease {
				copies[at] = appendUnique(copies[at], unit)
			}
		}
	}
	return copies
}

func (c *comparison) newPair(key project.Part, p *part, target string) review.Pair {
	pair := review.Pair{Environment: c.namePart(key, p), Old: c.old.mergeBuilds(key, p.before), New: c.next.mergeBuilds(key, p.after)}
	if key.Unit == "" || pair.Old == nil {
		pair.BaseError = c.listRenderErrors(key.Environment).Err()
	}

	var oldRelease string
	pair.OldTarget, oldRelease, pair.OldDestination = findRelease(c.old.result, key.Environment, target)
	pair.NewTarget, pair.Release, pair.NewDestination = findRelease(c.next.result, key.Environment, target)
	pair.OldDestination.Name = readDeclaredName(c.old.result)
	pair.NewDestination.Name = readDeclaredName(c.next.result)
	pair.Release = cmp.Or(pair.Release, oldRelease)
	pair.PredictInterruptions = true

	isFollowed := slices.ContainsFunc(p.before, func(b project.Build) bool { return !b.EntryPoint.IsZero() })
	hasProject := slices.ContainsFunc(p.before, func(b project.Build) bool { return b.Target.GetsDefaults })
	pair.Namespace = findNamespace(c.next.result, key.Environment)
	pair.IsRelease = hasProject && !isFollowed
	pair.IsSecondInstallation = pair.IsRelease && pair.Namespace != "" && pair.Namespace != findNamespace(c.old.result, key.Environment)
	return pair
}

// mergeBuilds returns nil if the side does not have the part.
func (m *member) mergeBuilds(key project.Part, builds []project.Build) *render.Bundle {
	if m.result == nil {
		return nil
	}

	hasEnvironment := slices.ContainsFunc(m.result.Environments, func(e project.Environment) bool { return e.Spec.Name == key.Environment })
	if len(builds) == 0 && (key.Unit != "" || !hasEnvironment) {
		return nil
	}

	var programs []why.Rendering
	for _, b := range builds {
		programs = append(programs, b.Rendering)
	}
	return m.result.Merge(key.Environment, programs)
}

// namePart returns PROJECT:ENVIRONMENT/UNIT, without what is empty, and a label.
func (c *comparison) namePart(key project.Part, p *part) string {
	name := path.Join(key.Environment, key.Unit)
	if c.next.dir != "." {
		name = strings.TrimSuffix(c.next.dir+":"+name, ":")
	}

	switch {
	case key.Unit == "" || key.Unit == project.Unreferenced || key.Unit == labelUnlisted:
		return name
	case strings.HasSuffix(key.Unit, labelUndeclared):
		return name
	case p.formerUnit != "":
		return name + " (was " + p.formerUnit + ")"
	case p.hasOnly(func(b project.Build) bool { return b.Role == project.Base }):
		return name + " " + labelBase
	case c.hasEntryPoints() && p.hasOnly(func(b project.Build) bool { return b.IsUnreferenced }):
		return name + " " + project.Unreferenced
	case p.hasOnly(func(b project.Build) bool { return b.Role == project.Unlisted }):
		return name + " " + labelUnlisted
	}
	return name
}

func (p *part) hasOnly(accept func(project.Build) bool) bool {
	return !slices.ContainsFunc(slices.Concat(p.before, p.after), func(b project.Build) bool { return !accept(b) })
}

// mayBeDeployed reports whether a change of the part can reach a cluster by itself.
func (p *part) mayBeDeployed() bool {
	return !p.hasOnly(func(b project.Build) bool { return b.Role != project.Deployable })
}

// findRelease returns the target, release and destination of an environment, if r has it.
func findRelease(r *project.Result, environment, defaultTarget string) (target, release string, d review.Destination) {
	if r == nil {
		return "", "", d
	}
	for _, e := range r.Environments {
		if e.Spec.Name == environment {
			release, _ = r.Project.Release(e.Spec)
			copies := r.Project.File.ResolveCopies(e.Spec)
			d = review.Destination{Context: e.Spec.Context, Server: e.Spec.Server, CopyHost: copies.Host, CopyShare: strings.Join(copies.Share, " ")}
			return cmp.Or(e.Spec.Target, defaultTarget), release, d
		}
	}
	return "", "", d
}

// findNamespace returns the namespace of an environment's release, or "" if there is none.
func findNamespace(r *project.Result, environment string) (namespace string) {
	if r == nil {
		return ""
	}
	for _, e := range r.Environments {
		if e.Spec.Name == environment {
			_, namespace = r.Project.Release(e.Spec)
		}
	}
	return namespace
}

// readDeclaredName returns the name in a project's file. The default is of no use for a
// comparison, because a checkout has another directory name.
func readDeclaredName(r *project.Result) string {
	if r == nil {
		return ""
	}
	text, _ := render.FindBoundary(r.Project.Dir).ReadSource(filepath.Join(r.Project.Dir, render.ProjectFile)) // it is optional
	if p, err := render.ParseProject(text); err == nil {
		return p.Name
	}
	return ""
}
