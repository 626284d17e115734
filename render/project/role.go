package project

import (
	"context"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/internal/unread"
)

// Role says whether the documents of a discovered program reach a cluster.
type Role int

// The roles of a [Build].
const (
	// Deployable is the role of a program that has none of the others.
	Deployable Role = iota
	// Base is included by another program, and may be deployed by itself too.
	Base
	// Fragment is a base that cannot be deployed by itself, that lies inside the program which
	// includes it, or that writ.yaml does not name among its roots or units.
	Fragment
	// Unlisted manifests are left out by the kustomization in or above their directory.
	Unlisted
	// SparePatch is an unlisted part of an object.
	SparePatch
	// Unused is not among the roots or units of writ.yaml, or a deployed kustomization above it
	// leaves it out.
	Unused
)

// isPartial reports whether the documents mean nothing by themselves.
func (r Role) isPartial() bool { return r == Fragment || r == SparePatch }

// assignRoles sets the roles of the discovered units among r.builds.
func (l *loader) assignRoles(ctx context.Context, r *Result) {
	if l.discovery == nil {
		return
	}

	includers := map[string][]*Build{}
	patchable := map[object.Key]bool{}
	for i := range r.builds {
		b := &r.builds[i]
		for _, name := range b.listReads() {
			includers[name] = append(includers[name], b)
		}
		acceptsPatches := b.Language == render.Kustomize || (b.IsDeclared && len(l.writtenUnits) > 0)
		if acceptsPatches && b.Bundle != nil && !b.isGenerated() {
			for _, d := range b.Bundle.Documents {
				patchable[object.Key{Kind: d.Object.Kind(), Name: d.Object.Name()}] = true
			}
		}
	}

	l.markUndeclared(r)
	r.roles = map[Part]Role{}
	for i := range r.builds {
		b := &r.builds[i]
		if b.IsDeclared || b.HasStatedValues || !b.EntryPoint.IsZero() || slices.Contains(r.followed.deployed, b.Target.Unit) {
			continue
		}

		if b.Language == render.YAML || b.isGenerated() {
			b.Role = l.classifyManifests(ctx, b, patchable)
		} else {
			b.Role = l.classifyProgram(b, includers)
		}
		// A script may fill in a template for which no entry point has the inputs.
		isTemplate := len(r.followed.deployed) > 0 && l.failsOnlyWith(b.Target, codeMissingInput)
		isUnused := isTemplate || slices.Contains(r.followed.unused, b.Target.Unit)
		switch {
		case b.Role.isPartial() || (!isUnused && !b.IsUndeclared):
		case b.Role == Base:
			b.Role = Fragment
		default:
			b.Role = Unused
		}
		r.roles[Part{b.Target.Environment, b.Target.Unit}] = b.Role
	}

	for i, b := range r.builds { // what a unit's entry points build has the unit's role
		role := r.roles[Part{b.Target.Environment, b.Lineage[0]}]
		if role == Deployable && slices.Contains(r.followed.unused, b.Target.Unit) {
			role = Unused
		}
		r.builds[i].Role = role
		r.roles[Part{b.Target.Environment, b.Target.Unit}] = role
	}
}

// The codes of the errors that say that a program lacks values.
const (
	codeMissingInput = "LANG005"
	codeIncomplete   = "CUE003"
)

// failsOnlyWith reports whether a program fails, and all of its errors have one of some codes.
func (l *loader) failsOnlyWith(t render.Target, codes ...string) bool {
	errs := l.failures[Part{t.Environment, t.Unit}]
	return len(errs) > 0 && !slices.ContainsFunc(errs, func(d diag.Diagnostic) bool { return !slices.Contains(codes, d.Code) })
}

func (r *Result) findRole(t render.Target) Role { return r.roles[Part{t.Environment, t.Unit}] }

// classifyProgram tells whether other programs include a kustomization or a package.
func (l *loader) classifyProgram(b *Build, includers map[string][]*Build) Role {
	entry := path.Join(l.subdir, b.Target.Entry)
	main := l.findIncludableFile(b, entry)

	role := Deployable
	for _, other := range includers[main] {
		otherEntry := path.Join(l.subdir, other.Target.Entry)
		isCycle := slices.Contains(includers[l.findIncludableFile(other, otherEntry)], b)
		if otherEntry == entry || isCycle || other.Language != b.Language || other.Target.Environment != b.Target.Environment {
			continue
		}

		if lang.IsWithin(otherEntry, entry) || l.failsOnlyWith(b.Target, codeMissingInput, codeIncomplete) {
			return Fragment
		}
		role = Base
	}
	return role
}

// findIncludableFile returns the file that another program reads if it includes this one,
// or "" if this one stands by itself in any case.
func (l *loader) findIncludableFile(b *Build, entry string) string {
	isMain := unread.IsKustomizationName
	if b.Language != render.Kustomize {
		_, err := fs.Stat(l.root.FS(), path.Join(entry, "spec.json"))
		isTankaEnvironment := err == nil
		isApplied := !b.Failed && l.discovery.added[b.Target.Unit] == ""
		if isTankaEnvironment || isApplied {
			return ""
		}
		isMain = func(name string) bool {
			return name == render.JsonnetMain || path.Ext(name) == ".cue" && !lang.IsTest(name)
		}
	}

	for _, name := range b.listReads() {
		if path.Dir(name) == entry && isMain(path.Base(name)) {
			return name
		}
	}
	return ""
}

// classifyManifests recognizes a spare patch by two of three signs: a kustomization leaves
// it out, a kustomization or a unit builds an object of its name, and it lacks required fields.
func (l *loader) classifyManifests(ctx context.Context, b *Build, patchable map[object.Key]bool) Role {
	files := b.listReads()
	if len(files) == 0 || len(patchable) == 0 && l.discovery.added[b.Target.Unit] == "" {
		return Deployable
	}

	role := Deployable
	if unread.IsBelowKustomization(l.root.FS(), files[0]) {
		role = Unlisted
	}
	if b.Failed || len(b.Bundle.Documents) == 0 {
		return role
	}

	// Elsewhere, a whole object of the same name may be that of another cluster.
	isAmongPatches := unread.FindOwner(l.root.FS(), path.Dir(files[0])) == render.Kustomize
	for _, d := range b.Bundle.Documents {
		hasTarget := patchable[object.Key{Kind: d.Object.Kind(), Name: d.Object.Name()}]
		if hasTarget && role == Unlisted && isAmongPatches {
			continue
		}
		hasOneSign := hasTarget || role == Unlisted
		if !hasOneSign || !l.isIncomplete(ctx, d) {
			return role
		}
	}
	return SparePatch
}

// isIncomplete reports whether a document lacks required fields or has patch directives,
// and has no misspelt field that would explain it.
func (l *loader) isIncomplete(ctx context.Context, d render.Document) bool {
	if strings.Contains(string(d.Object.JSON()), `"$patch":`) {
		return true
	}

	o := check.Options{Target: check.Kubernetes, Fallback: l.validateWithoutCRD}
	_, err := check.Bundle(ctx, &render.Bundle{Documents: []render.Document{d}}, o)
	hasCode := func(code string) bool {
		return slices.ContainsFunc(diag.From(err), func(d diag.Diagnostic) bool { return d.Code == code })
	}
	return hasCode(api.CodeRequired) && !hasCode(api.CodeUnknownField)
}

// findSparePatches returns a warning for each, since they are not validated.
func (l *loader) findSparePatches(r *Result) (warnings diag.List) {
	seen := map[string]bool{}
	for _, b := range r.builds {
		if b.Role != SparePatch {
			continue
		}
		for _, name := range b.listReads() {
			if b.EntryPoint.IsZero() && !seen[name] {
				seen[name] = true
				warnings = append(warnings, l.describeSparePatch(name))
			}
		}
	}
	return warnings
}

func (l *loader) describeSparePatch(name string) diag.Diagnostic {
	if len(l.writtenUnits) > 0 && !unread.IsBelowKustomization(l.root.FS(), name) {
		return unread.DescribeUnitPatch(name)
	}
	return unread.DescribeSparePatch(name)
}
