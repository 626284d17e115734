package compare

import (
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// comparison is one project on both sides of a review.
type comparison struct {
	old, next *member
	// changed has the files that differ between the sides.
	changed []string

	// Set by classifyErrors.
	fatal, inherited    diag.List
	invalid             map[placedObject][]string // with the files of their errors
	wasBroken, isBroken bool

	// Set by selectBuilds: the builds to compare, those of the base whose successors are
	// unknown, and those of the head that are compared without a changed object.
	before, after, withheld, partial []project.Build

	// parts are set by listPairs, by their names in the review.
	parts map[string]*part
}

// placedObject is an object's key as text, in an environment.
type placedObject struct{ environment, key string }

// buildKey identifies a build across revisions.
type buildKey struct{ environment, lineage, entry string }

func identifyBuild(b project.Build) buildKey {
	return buildKey{b.Target.Environment, strings.Join(b.Lineage, "\n"), b.Target.Entry}
}

func indexBuilds(builds []project.Build) map[buildKey]project.Build {
	index := map[buildKey]project.Build{}
	for _, b := range builds {
		index[identifyBuild(b)] = b
	}
	return index
}

// selectBuilds decides what is compared. What the head cannot build is unknown rather than
// deleted, and what nothing deploys is neither added nor deleted.
func (c *comparison) selectBuilds() {
	if c.isBroken {
		c.withheld = c.old.builds
		return
	}

	isFailed := func(b project.Build) bool { return b.Failed }
	c.after = slices.DeleteFunc(c.dropUndeployed(c.next, c.old), isFailed)

	built := indexBuilds(c.after)
	failed := slices.DeleteFunc(slices.Clone(c.next.builds), func(b project.Build) bool { return !b.Failed })
	for _, b := range c.dropUndeployed(c.old, c.next) {
		_, hasSuccessor := built[identifyBuild(b)]
		if !hasSuccessor && slices.ContainsFunc(failed, func(f project.Build) bool { return c.mayReplace(f, b) }) {
			c.withheld = append(c.withheld, b)
		} else if b.Bundle != nil {
			c.before = append(c.before, b)
		}
	}

	c.dropSkipped()
	c.dropInvalid()
}

// mayReplace reports whether a failed build of the head might have produced the documents
// of an old one, or its entry point.
func (c *comparison) mayReplace(failed, old project.Build) bool {
	if failed.Target.Environment != old.Target.Environment {
		return false
	}
	if n := len(failed.Lineage); n <= len(old.Lineage) && slices.Equal(failed.Lineage, old.Lineage[:n]) {
		return true
	}

	// A broken file can change how its directory is divided into units.
	mayHaveOtherName := failed.EntryPoint.IsZero() && !failed.IsDeclared && failed.Role == project.Deployable
	return mayHaveOtherName && !c.old.hasFailed(failed) && isSameDirectory(failed.Target.Entry, old.Lineage[0])
}

// isSameDirectory reports whether one of two units is directly in the directory of the other.
func isSameDirectory(a, b string) bool { return path.Dir(a) == b || path.Dir(b) == a }

func (m *member) hasFailed(b project.Build) bool {
	return slices.ContainsFunc(m.builds, func(other project.Build) bool {
		return other.Failed && identifyBuild(other) == identifyBuild(b)
	})
}

// dropUndeployed returns m's builds without fragments and spare patches, and without the
// programs that are units only because nothing includes them on this side.
func (c *comparison) dropUndeployed(m, other *member) []project.Build {
	roles := map[project.Part]project.Role{}
	for _, b := range other.builds {
		roles[findRoot(b)] = b.Role
	}

	own := indexBuilds(m.builds)
	deployed := other.indexFiles(func(b project.Build) bool { return !c.isLoose(b) })
	followed := other.indexFiles(func(b project.Build) bool { return !b.EntryPoint.IsZero() })
	listed := other.indexFiles(func(b project.Build) bool {
		_, isOnBothSides := own[identifyBuild(b)]
		return isOnBothSides && (b.Language == render.Kustomize || !b.EntryPoint.IsZero())
	})

	// A failed build leaves the programs that it includes to be discovered.
	hasNewFailure := slices.ContainsFunc(m.builds, func(b project.Build) bool {
		return b.Failed && !b.EntryPoint.IsZero() && b.Target.Entry != "" && !other.hasFailed(b)
	})
	others := indexBuilds(other.builds)

	dropped := map[project.Part]bool{}
	for _, b := range m.builds {
		otherRole, isOnBothSides := roles[findRoot(b)]
		switch {
		case !b.EntryPoint.IsZero() || b.IsDeclared:
		case hasOnlyDefaults(b) && other.hasRelease(b.Target.Entry):
			dropped[findRoot(b)] = true
		case slices.Contains(other.result.ListDelegated(), b.Target.Unit):
			dropped[findRoot(b)] = true
		case b.Role == project.SparePatch || otherRole == project.SparePatch:
			dropped[findRoot(b)] = true
		case b.Role == project.Fragment:
			dropped[findRoot(b)] = !isOnBothSides || otherRole == project.Fragment
		case hasNewFailure && others[identifyBuild(b)].Lineage == nil && m.readsOnly(b, followed):
			dropped[findRoot(b)] = true
		case b.IsUndeclared && !others[identifyBuild(b)].IsUndeclared:
			dropped[findRoot(b)] = m.readsOnly(b, deployed)
		case isOnBothSides:
		case c.isLoose(b):
			dropped[findRoot(b)] = m.readsOnly(b, deployed) || m.readsOnly(b, listed)
		default:
			dropped[findRoot(b)] = m.readsOnly(b, listed)
		}
	}
	return slices.DeleteFunc(slices.Clone(m.builds), func(b project.Build) bool { return dropped[findRoot(b)] })
}

// hasRelease reports whether the repository section of writ.yaml states how a chart is installed.
func (m *member) hasRelease(chart string) bool {
	return slices.ContainsFunc(m.builds, func(b project.Build) bool { return b.HasStatedValues && !b.IsDeclared && b.Target.Entry == chart })
}

// indexFiles returns the files of the accepted builds.
func (m *member) indexFiles(accept func(project.Build) bool) map[string]bool {
	names := map[string]bool{}
	for _, b := range m.builds {
		if !accept(b) {
			continue
		}
		for _, file := range b.Files {
			names[m.side.relativize(file)] = true
		}
	}
	return names
}

func (m *member) readsOnly(b project.Build, names map[string]bool) bool {
	return len(b.Files) > 0 && !slices.ContainsFunc(b.Files, func(file string) bool { return !names[m.side.relativize(file)] })
}

// findRoot returns the unit that a build belongs to, or descends from.
func findRoot(b project.Build) project.Part {
	return project.Part{Environment: b.Target.Environment, Unit: b.Lineage[0]}
}

// isLoose reports whether writ.yaml, a kustomization or the entry points leave a program out.
func (c *comparison) isLoose(b project.Build) bool {
	return b.IsUndeclared || b.Role == project.Unlisted || b.IsUnreferenced && c.hasEntryPoints()
}

func (m *member) listDeployed() []string {
	if m.result == nil {
		return nil
	}
	return m.result.ListDeployed()
}
