package compare

import (
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// ownedObject is a document with the builds that deploy it.
type ownedObject struct {
	document render.Document
	owners   []project.Build
}

func indexOwners(builds []project.Build) map[object.Key]*ownedObject {
	index := map[object.Key]*ownedObject{}
	for _, b := range builds {
		for _, d := range b.Bundle.Documents {
			key := d.Object.Key()
			if index[key] == nil {
				index[key] = &ownedObject{document: d}
			}
			index[key].owners = append(index[key].owners, b)
		}
	}
	return index
}

// indexObjects sets oldOwners and newOwners at its first call.
func (p *part) indexObjects() {
	if p.newOwners == nil {
		p.oldOwners = indexOwners(p.before)
		p.newOwners = indexOwners(p.after)
	}
}

// findOwner returns the build that deploys an object in the head, or else in the base.
func (p *part) findOwner(key object.Key) (project.Build, bool) {
	p.indexObjects()

	for _, index := range []map[object.Key]*ownedObject{p.newOwners, p.oldOwners} {
		if o := index[key]; o != nil {
			return o.owners[0], true
		}
	}
	return project.Build{}, false
}

// nameRelease returns the heading under which a review shows an object, or "" if a Writ
// project deploys it.
func (p *part) nameRelease(key object.Key) string {
	b, ok := p.findOwner(key)
	switch {
	case !ok || (b.EntryPoint.IsZero() && b.IsDeclared):
		return ""
	case hasOnlyDefaults(b):
		return b.NameOwner() + " with its default values"
	case b.EntryPoint.IsZero() && b.Language != render.Helm && b.Language != render.Kustomize:
		return ""
	}
	return b.NameOwner()
}

// identifyOwner includes the name and namespace of a Helm release, because Flux uninstalls
// a release if either changes.
func identifyOwner(b project.Build) string {
	if b.EntryPoint.IsZero() || b.EntryPoint.Kind() != "HelmRelease" {
		return b.NameOwner()
	}
	return b.NameOwner() + " (release " + b.Target.Settings.Helm.Namespace + "/" + b.Target.Settings.Helm.Release + ")"
}

// listOwnerChanges returns a risk for each object that stays in its cluster, but that its old
// owner may delete before the new owner takes it over.
func (c *comparison) listOwnerChanges() (risks []review.Risk) {
	for _, name := range slices.Sorted(maps.Keys(c.parts)) {
		p := c.parts[name]
		if !p.mayBeDeployed() || p.isSecondCopy() {
			continue
		}

		for _, b := range p.after {
			for _, d := range b.Bundle.Documents {
				if risk, ok := c.describeOwnerChange(p, b, d); ok {
					risk.Environment = name
					risks = append(risks, risk)
				}
			}
		}
	}
	return risks
}

func (c *comparison) describeOwnerChange(p *part, b project.Build, d render.Document) (review.Risk, bool) {
	key := d.Object.Key()
	first, _ := p.findOwner(key)
	old := p.oldOwners[key]
	if old == nil || identifyBuild(first) != identifyBuild(b) {
		return review.Risk{}, false
	}

	for _, owner := range old.owners {
		isSame := func(other project.Build) bool { return identifyOwner(other) == identifyOwner(owner) }
		if slices.ContainsFunc(p.newOwners[key].owners, isSame) {
			return review.Risk{}, false
		}
	}

	former := old.owners[0]
	advice := c.adviseOnRemoval(p, former, old.document.Object)
	if advice == "" {
		return review.Risk{}, false
	}

	from := former.NameOwner()
	to := b.NameOwner()
	if from == to {
		from = identifyOwner(former)
		to = identifyOwner(b)
	}

	o := review.Object{Key: key, Pos: c.next.relocate(d.Origin.Pos), Release: b.NameOwner()}
	return review.NewOwnerChange(o, from, to, advice, deletesOwnObjects(d.Object)), true
}

// adviseOnRemoval returns how to keep a controller from deleting an object that a build of the
// base no longer deploys. It returns "" if the controller leaves the object in place.
func (c *comparison) adviseOnRemoval(p *part, b project.Build, o object.Object) string {
	if b.EntryPoint.IsZero() {
		return ""
	}

	meta := o.Meta()
	switch b.EntryPoint.Kind() {
	case "HelmRelease":
		if meta.Annotations["helm.sh/resource-policy"] == "keep" || meta.Annotations["helm.sh/hook"] != "" || o.Kind() == "CustomResourceDefinition" {
			return ""
		}
		return "annotate it with helm.sh/resource-policy: keep in an earlier change"
	case "Application":
		options := meta.Annotations["argocd.argoproj.io/sync-options"]
		return c.adviseOnApplication(b, options)
	case "ApplicationSet":
		if policy := readApplyPolicy(b.EntryPoint).SyncPolicy.ApplicationsSync; policy == "create-only" || policy == "create-update" {
			return ""
		}
		return "set applicationsSync: create-update in an earlier change"
	}

	isMarked := func(name string) bool { return meta.Annotations[name] == "disabled" || meta.Labels[name] == "disabled" }
	if isMarked("kustomize.toolkit.fluxcd.io/prune") || isMarked("kustomize.toolkit.fluxcd.io/reconcile") || p.isKeptBy(b.EntryPoint) {
		return ""
	}
	return "set prune: false in an earlier change"
}

func (c *comparison) adviseOnApplication(old project.Build, syncOptions string) string {
	next, isKept := c.findEntryPoint(old)
	switch {
	case isKept && readApplyPolicy(next).SyncPolicy.Automated.Prune && !hasKeepOption(syncOptions, "Prune"):
		return "turn off automated pruning in an earlier change"
	case !isKept && c.findOrphaning(old).IsZero() && !hasKeepOption(syncOptions, "Delete"):
		return "remove the resources finalizer in an earlier change"
	}
	return ""
}

func hasKeepOption(syncOptions, name string) bool {
	return strings.Contains(syncOptions, name+"=false") || strings.Contains(syncOptions, name+"=confirm")
}

// deletesOwnObjects reports whether an object is an entry point whose deletion cascades.
func deletesOwnObjects(o object.Object) bool {
	switch o.Kind() + "." + o.Group() {
	case "HelmRelease.helm.toolkit.fluxcd.io":
		return true
	case "Kustomization.kustomize.toolkit.fluxcd.io":
		return !readApplyPolicy(o).keepsOnDeletion()
	case "Application.argoproj.io":
		return !orphansResources(o)
	}
	return false
}
