package compare

import (
	"slices"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render/project"
)

// resourcesFinalizer makes Argo CD delete the objects of an Application with it. An
// ApplicationSet adds it, unless it has preserveResourcesOnDeletion.
const resourcesFinalizer = "resources-finalizer.argocd.argoproj.io"

// adjustCascade lists an object as kept if it goes with an Application whose deletion does
// not cascade. That may be its own, or one that deploys its own.
func (c *comparison) adjustCascade(p *part, x *review.Risk) {
	if x.Category != review.Deletion {
		return
	}

	b, o := findObject(p.before, x.Key)
	if o.IsZero() || c.removesNamespace(p, o) {
		return
	}

	if application := c.findOrphaning(b); !application.IsZero() {
		x.Category = review.Orphaned
		x.Text = "is no longer deployed but is kept in the cluster (" + application.Key().String() + " has no resources finalizer)"
	} else if orphansResources(o) {
		x.Text = "is deleted without its objects"
	}
}

// removesNamespace reports whether an object is deleted with its namespace in any case.
func (c *comparison) removesNamespace(p *part, o object.Object) bool {
	key := object.Key{Kind: "Namespace", Name: o.Key().Namespace}
	b, old := findObject(p.before, key)
	_, next := findObject(p.after, key)
	return !old.IsZero() && next.IsZero() && c.findOrphaning(b).IsZero()
}

// findOrphaning returns the removed Application that leaves a build's objects behind, or zero.
func (c *comparison) findOrphaning(b project.Build) object.Object {
	for !b.EntryPoint.IsZero() && !c.keepsEntryPoint(b) {
		if orphansResources(b.EntryPoint) {
			return b.EntryPoint
		}

		parent := slices.IndexFunc(c.before, func(other project.Build) bool {
			return other.Target.Environment == b.Target.Environment && slices.Equal(other.Lineage, b.Lineage[:len(b.Lineage)-1])
		})
		if parent < 0 {
			break
		}
		b = c.before[parent]
	}
	return object.Object{}
}

func orphansResources(o object.Object) bool {
	isApplication := o.Group() == "argoproj.io" && o.Kind() == "Application"
	return isApplication && !slices.ContainsFunc(o.Meta().Finalizers, isResourcesFinalizer)
}

func isResourcesFinalizer(name string) bool {
	return name == resourcesFinalizer || name == resourcesFinalizer+"/foreground" || name == resourcesFinalizer+"/background"
}

// keepsEntryPoint reports whether the head deploys the entry point of an old build anywhere
// in its environment.
func (c *comparison) keepsEntryPoint(old project.Build) bool {
	_, isKept := c.findEntryPoint(old)
	return isKept
}

// findEntryPoint returns the head's version of the entry point of an old build.
func (c *comparison) findEntryPoint(old project.Build) (object.Object, bool) {
	for _, b := range c.next.builds {
		if b.Bundle == nil || b.Role != project.Deployable || b.Target.Environment != old.Target.Environment {
			continue
		}
		for _, d := range b.Bundle.Documents {
			if d.Object.Key() == old.EntryPoint.Key() {
				return d.Object, true
			}
		}
	}
	return object.Object{}, false
}
