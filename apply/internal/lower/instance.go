package lower

import (
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// annotationInstance is the "class/name" of the instance that an object belongs to.
const annotationInstance = "writ.dev/instance"

const hintAddClass = "Kubernetes stores no classes, so add it to the documents; the standard library has postgres and redis"

// IsOfInstance reports whether o was generated from a Blueprint.
func IsOfInstance(o object.Object) bool { return o.Meta().Annotations[annotationInstance] != "" }

// FindDataOwner returns the instance whose data o holds, or "".
func FindDataOwner(o object.Object) string {
	if o.IsZero() || !holdsData(o) {
		return ""
	}
	return o.Meta().Annotations[annotationInstance]
}

// holdsData includes Secrets, because the data on a claim may need their values.
func holdsData(o object.Object) bool { return api.PersistentVolumeClaim.Is(o) || api.Secret.Is(o) }

// expandBlueprints adds the objects of every instance.
func (c *compiler) expandBlueprints() {
	c.indexState()
	expanded := map[api.OfferReference]bool{}
	for _, d := range access.ListDependencies(c.state, "") {
		if d.Spec.Target.Class == "" {
			continue
		}
		provisions, problems := access.ExpandClosure(c.state, d, func(instance, label string) string {
			return makePlaceholder("generate", d.Namespace, instance, label)
		})
		for _, p := range problems {
			if p.Code == api.CodeNotFound {
				p.Hint = hintAddClass
			}
			c.report(keyOf(d), p)
		}
		for _, p := range provisions {
			if instance := (api.OfferReference{Namespace: d.Namespace, Name: p.Dependency.TargetService().Name}); !expanded[instance] {
				expanded[instance] = true
				c.addInstance(keyOf(d), p)
			}
		}
	}
	c.indexState()
}

func (c *compiler) addInstance(cause object.Key, p access.Provision) {
	d := p.Dependency
	for _, o := range p.Objects {
		o, err := access.MarkInstance(o, d)
		if err != nil {
			c.reject(cause, "", "%v", err)
			continue
		}
		c.add(render.Document{Object: o, Origin: c.deriveOrigin(cause)})
		c.edit(o.Key(), func(tree map[string]any) {
			annotations := descend(tree, "metadata.annotations")
			annotations[annotationInstance] = d.Spec.Target.Class + "/" + d.TargetService().Name
			if holdsData(o) && d.Spec.DeletionPolicy != "delete" {
				annotations[api.AnnotationPrune] = "keep"
				annotations["argocd.argoproj.io/sync-options"] = "Prune=false,Delete=false"
				annotations["kustomize.toolkit.fluxcd.io/prune"] = "disabled"
			}
			if api.Secret.Is(o) {
				moveToTemplate(tree)
			}
		})
	}
}
