package compare

import (
	"bytes"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// The codes of package tool for a helm or kustomize that cannot be run, and that fails.
const (
	codeToolMissing = "TOOL001"
	codeToolFailed  = "TOOL002"
)

// classifyErrors divides the head's errors into new and inherited ones. The base keeps only
// those that the head does not have. An error among the older findings is inherited even if its
// object has moved or has another name.
func (c *comparison) classifyErrors(older []check.Finding) {
	c.invalid = map[placedObject][]string{}
	c.isBroken = c.next.isBroken()
	c.wasBroken = c.old.isBroken()

	for _, environment := range slices.Sorted(maps.Keys(c.next.errors)) {
		before := slices.Concat(c.old.errors[environment], c.listUndeployedErrors())
		for _, d := range c.next.errors[environment] {
			isSame := func(old diag.Diagnostic) bool { return isSameError(old, d) }
			at := slices.IndexFunc(before, isSame)
			isInherited := at >= 0
			if isInherited {
				c.old.errors[environment] = slices.DeleteFunc(c.old.errors[environment], isSame)
				c.old.missing = slices.DeleteFunc(c.old.missing, isSame)
			}

			switch {
			case isInherited && !isSetupError(d) && !slices.ContainsFunc(c.next.missing, isSame):
				c.inherited = append(c.inherited, before[at])
			case !isSetupError(d) && slices.ContainsFunc(older, func(f check.Finding) bool { return isSameFinding(f, d) }):
				isInherited = true
				c.inherited = append(c.inherited, d)
			default:
				c.fatal = append(c.fatal, d)
			}

			if isUnsafeToShow(d, isInherited) {
				at := placedObject{environment, d.Object}
				c.invalid[at] = append(c.invalid[at], c.next.errorFiles[d.Pos])
			}
		}
	}

	for environment, errs := range c.old.errors {
		c.old.errors[environment] = slices.DeleteFunc(errs, func(old diag.Diagnostic) bool {
			return slices.ContainsFunc(c.next.warnings, func(d diag.Diagnostic) bool { return isSameError(old, d) })
		})
	}
}

func isSameFinding(f check.Finding, d diag.Diagnostic) bool {
	isSamePlace := f.Pos.Line == d.Pos.Line && f.Pos.Column == d.Pos.Column
	return d.Object != "" && isSamePlace && f.Code == d.Code && f.Object == d.Object && f.Path == d.Path
}

// listRenderErrors returns the base's errors that may keep objects out of the comparison. An
// invalid field does not, unless the object is unsafe to show.
func (c *comparison) listRenderErrors(environment string) diag.List {
	errs := slices.Concat(c.old.errors[""], c.old.errors[environment])
	if !c.hasEntryPoints() {
		return errs
	}
	return slices.DeleteFunc(errs, func(d diag.Diagnostic) bool { return d.Object != "" && d.Path != "" && !isUnsafeToShow(d, true) })
}

// listUndeployedErrors returns the base's warnings that may be errors in the head only
// because its entry points cover less. Deploying a broken program is a new error.
func (c *comparison) listUndeployedErrors() diag.List {
	before := indexBuilds(c.old.builds)
	deployed := map[string]bool{}
	for _, b := range c.next.builds {
		if b.IsUnreferenced || b.Role != project.Deployable {
			continue
		}

		isNewFailure := b.Failed && (!c.old.hasFailed(b) || b.IsDeclared && before[identifyBuild(b)].IsUndeclared)
		if isNewFailure && b.Target.Entry != "" {
			return nil
		}
		if !b.Failed {
			for _, d := range b.Bundle.Documents {
				deployed[d.Object.Key().String()] = true
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(c.old.warnings), func(d diag.Diagnostic) bool { return deployed[d.Object] })
}

// isSameError ignores the lines, which move, and the revision in the file's name.
func isSameError(a, b diag.Diagnostic) bool {
	findBase := func(file string) string { return path.Base(strings.ReplaceAll(file, ":", "/")) }
	isSamePlace := a.Object != "" || findBase(a.Pos.File) == findBase(b.Pos.File)
	return isSamePlace && a.Code == b.Code && a.Object == b.Object && a.Path == b.Path && a.Message == b.Message
}

// isSetupError reports whether the command line or the machine is at fault, not the sources.
func isSetupError(d diag.Diagnostic) bool {
	return d.Pos.File == "" || d.Code == codeToolMissing || d.Cause == diag.NotFetched
}

// isUnsafeToShow reports whether an error keeps its object out of the review. A malformed
// Secret may have its values where they are not hidden.
func isUnsafeToShow(d diag.Diagnostic, isInherited bool) bool {
	const codeConflict = "RENDER005"
	if d.Object == "" || d.Code == codeConflict || d.Cause == diag.NotFetched {
		return false
	}

	kind := strings.ToLower(d.Object)
	return !isInherited || strings.HasPrefix(kind, "secr") || strings.HasPrefix(d.Object, api.DependencyKind.Kind+".")
}

// dropInvalid takes the invalid objects of the head out of both sides. A program in which
// one of them has changed counts as not built.
func (c *comparison) dropInvalid() {
	if len(c.invalid) == 0 {
		return
	}

	valid := c.findValidCopies()
	old := c.extractInvalid(c.before, valid)
	next := c.extractInvalid(c.after, valid)
	for _, b := range c.after {
		if key := identifyBuild(b); !bytes.Equal(old[key], next[key]) {
			c.partial = append(c.partial, b)
		}
	}
}

// builtObject is an object's key as text, in one build.
type builtObject struct {
	build buildKey
	key   string
}

// findValidCopies returns the invalid objects that some build has without the file of their
// errors, such as another cluster's copy of an object with a faulty patch.
func (c *comparison) findValidCopies() map[builtObject]bool {
	valid := map[builtObject]bool{}
	for _, b := range c.after {
		for _, d := range b.Bundle.Documents {
			at := placedObject{b.Target.Environment, d.Object.Key().String()}
			if c.invalid[at] == nil || isUnsafeToShow(diag.Diagnostic{Object: at.key}, true) {
				continue
			}

			isFaulty := func(file string) bool {
				return slices.Contains(c.invalid[at], c.next.side.relativize(file))
			}
			hasFaultyReader := slices.ContainsFunc(c.after, func(other project.Build) bool { return slices.ContainsFunc(other.Files, isFaulty) })
			valid[builtObject{identifyBuild(b), at.key}] = hasFaultyReader && !slices.ContainsFunc(b.Files, isFaulty)
		}
	}
	return valid
}

// extractInvalid removes the invalid objects from builds, and returns those of each.
func (c *comparison) extractInvalid(builds []project.Build, valid map[builtObject]bool) map[buildKey][]byte {
	removed := map[buildKey][]byte{}
	for i, b := range builds {
		var kept []render.Document
		for _, d := range b.Bundle.Documents {
			key := d.Object.Key().String()
			if c.invalid[placedObject{b.Target.Environment, key}] != nil && !valid[builtObject{identifyBuild(b), key}] {
				removed[identifyBuild(b)] = append(removed[identifyBuild(b)], d.Object.JSON()...)
			} else {
				kept = append(kept, d)
			}
		}
		builds[i].Bundle = b.Bundle.WithDocuments(kept)
	}
	return removed
}

// listFailures names only positions and codes, since a message may quote a secret.
func (c *comparison) listFailures() (failures []review.Failure) {
	add := func(errs diag.List, f review.Failure) {
		for _, d := range errs {
			f.Pos = d.Pos
			f.Code = d.Code
			failures = appendUnique(failures, f)
		}
	}

	add(c.fatal, review.Failure{})
	add(c.old.missing, review.Failure{InBase: true})
	add(c.inherited, review.Failure{Inherited: true})
	return failures
}
