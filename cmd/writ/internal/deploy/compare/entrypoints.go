package compare

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

const fluxForce = "kustomize.toolkit.fluxcd.io/force"

// adjustReview corrects what a review assumes of the project's parts: that Writ applies
// them, from the top module.
func (c *comparison) adjustReview(r *review.Review) {
	r.Risks = slices.DeleteFunc(r.Risks, func(x review.Risk) bool {
		p := c.parts[x.Environment]
		isGrant := x.Category == review.NewRights || x.Category == review.OpenedAccess
		return p != nil && !isGrant && (!p.mayBeDeployed() || p.isSecondCopy())
	})

	r.Unresolved = slices.DeleteFunc(r.Unresolved, func(x review.Risk) bool {
		p := c.parts[x.Environment]
		return p != nil && (!p.mayBeDeployed() || p.isSecondCopy() || c.ignoresReference(x.Pos))
	})
	for i, x := range r.Unresolved {
		if c.parts[x.Environment] != nil {
			c.relocate(&r.Unresolved[i].Object, false)
		}
	}

	for i := range r.Risks {
		x := &r.Risks[i]
		if p := c.parts[x.Environment]; p != nil {
			p.adjustRisk(x)
			c.adjustCascade(p, x)
			c.relocate(&x.Object, x.Category == review.Deletion || x.Category == review.Orphaned)
		}
	}

	changed := map[placedObject]bool{}
	for _, g := range r.Groups {
		for i, o := range g.Objects {
			if c.parts[o.Environment] != nil {
				changed[placedObject{o.Environment, o.Key.String()}] = true
				c.relocate(&g.Objects[i], g.Action == review.Removed)
			}
		}
	}
	r.Hooks = slices.DeleteFunc(r.Hooks, func(h review.Hook) bool { return c.isIdle(h, changed) })
}

// ignoresReference reports whether writ.yaml accepts the unresolved references in a file of the module.
func (c *comparison) ignoresReference(pos diag.Position) bool {
	p := c.next.result.Project
	name, _ := filepath.Rel(p.Dir, filepath.Join(p.Root, pos.File)) // both are absolute
	return p.Ignores(check.CodeReference, filepath.ToSlash(name))
}

// relocate sets an object's release, and makes its position relative to the top module.
func (c *comparison) relocate(o *review.Object, isInBase bool) {
	o.Release = c.parts[o.Environment].nameRelease(o.Key)
	if isInBase {
		o.Pos = c.old.relocate(o.Pos)
	} else {
		o.Pos = c.next.relocate(o.Pos)
	}
}

// isIdle reports whether a hook belongs to an Application or HelmRelease that does not
// change. Each of them is a release of its own.
func (c *comparison) isIdle(h review.Hook, changed map[placedObject]bool) bool {
	p := c.parts[h.Environment]
	if p == nil {
		return false
	}

	b, _ := findObject(p.after, h.Key)
	return b.Target.Settings.Overrides != nil && !slices.ContainsFunc(b.Bundle.Documents, func(d render.Document) bool {
		return changed[placedObject{h.Environment, d.Object.Key().String()}]
	})
}

// findObject returns an object and its build, or zero values.
func findObject(builds []project.Build, key object.Key) (project.Build, object.Object) {
	for _, b := range builds {
		for _, d := range b.Bundle.Documents {
			if d.Object.Key() == key {
				return b, d.Object
			}
		}
	}
	return project.Build{}, object.Object{}
}

// adjustRisk says what the object's controller does, where that differs from writ apply.
func (p *part) adjustRisk(x *review.Risk) {
	switch {
	case x.Category == review.Replacement && x.Field != "":
		b, o := findObject(p.after, x.Key)
		if b.EntryPoint.IsZero() {
			return
		}

		if refusal := explainRefusal(b.EntryPoint, o); refusal != "" {
			x.Text = "cannot be updated because " + x.Field + " is immutable"
			x.Gate = refusal
		}
	case x.Category == review.Deletion:
		if b, _ := findObject(p.before, x.Key); p.isKeptBy(b.EntryPoint) {
			x.Category = review.Orphaned
			x.Text = "is no longer deployed but is kept in the cluster (" + b.EntryPoint.Key().String() + " does not prune)"
		}
	}
}

// applyPolicy has the fields of a Kustomization or Application that say how it is applied.
type applyPolicy struct {
	Force          bool
	Prune          *bool
	DeletionPolicy string
	SyncPolicy     struct {
		SyncOptions      []string
		Automated        struct{ Prune bool }
		ApplicationsSync string
	}
}

// keepsOnDeletion reports whether the objects of a Kustomization stay if it is deleted.
func (p applyPolicy) keepsOnDeletion() bool {
	if p.DeletionPolicy != "" && p.DeletionPolicy != "MirrorPrune" {
		return p.DeletionPolicy == "Orphan"
	}
	return p.Prune != nil && !*p.Prune
}

func readApplyPolicy(entryPoint object.Object) applyPolicy {
	var decoded struct{ Spec applyPolicy }
	_ = json.Unmarshal(entryPoint.JSON(), &decoded) // validation reports a wrong type
	return decoded.Spec
}

// isKeptBy reports whether a Flux Kustomization of the base leaves behind what it no
// longer builds, or all of its objects if it is deleted itself.
func (p *part) isKeptBy(entryPoint object.Object) bool {
	if entryPoint.IsZero() || entryPoint.Kind() != "Kustomization" {
		return false
	}

	at := slices.IndexFunc(p.after, func(b project.Build) bool { return !b.EntryPoint.IsZero() && b.EntryPoint.Key() == entryPoint.Key() })
	if at < 0 {
		return readApplyPolicy(entryPoint).keepsOnDeletion()
	}

	prune := readApplyPolicy(p.after[at].EntryPoint).Prune
	return prune != nil && !*prune
}

// explainRefusal returns "" if an entry point's controller deletes and recreates an object
// whose immutable field changes.
func explainRefusal(entryPoint, o object.Object) string {
	policy := readApplyPolicy(entryPoint)
	switch entryPoint.Kind() {
	case "HelmRelease":
		return "the upgrade fails until the object is deleted"
	case "Application":
		options := strings.Join(append(policy.SyncPolicy.SyncOptions, o.Meta().Annotations["argocd.argoproj.io/sync-options"]), ",")
		if strings.Contains(options, "Force=true") {
			return ""
		}
		return "the sync fails unless the object has the sync options Force=true,Replace=true"
	}

	isMarked := strings.EqualFold(o.Meta().Annotations[fluxForce], "enabled") || strings.EqualFold(o.Meta().Labels[fluxForce], "enabled")
	if policy.Force || isMarked {
		return ""
	}
	return "the reconciliation fails unless the Kustomization sets force: true"
}
