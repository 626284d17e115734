package lower

import (
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

const hintAddClass = "Kubernetes stores no classes, so add it to the documents; the standard library has postgres, mysql, redis, amqp, s3 and cloudnative-pg"

// IsOfInstance reports whether o was generated from a Blueprint.
func IsOfInstance(o object.Object) bool { return o.Meta().Annotations[api.AnnotationInstance] != "" }

// FindDataOwner returns the instance whose data o holds, or "".
func FindDataOwner(o object.Object) string {
	if o.IsZero() || !access.HoldsInstanceData(o) {
		return ""
	}
	return o.Meta().Annotations[api.AnnotationInstance]
}

// IsRetained reports whether o has the keep markers of an instance's deletionPolicy.
func IsRetained(o object.Object) bool {
	if FindDataOwner(o) == "" {
		return false
	}

	markers := map[string]string{}
	access.AddKeepMarkers(markers)
	for name, value := range markers {
		if o.Meta().Annotations[name] != value {
			return false
		}
	}
	return true
}

// expandBlueprints adds the objects of every instance.
func expandBlueprints(c *compiler) {
	c.indexState()
	isExpanded := map[object.Key]bool{}
	for _, d := range access.ListDeclarations(c.state, "") {
		provisions, problems := access.ExpandDeclaration(liveState{c.state, c, d.Source()}, d, func(instance, label string) string {
			return makePlaceholder("generate", d.Namespace, instance, label)
		})
		c.reportClassProblems(d.Source(), problems)

		for _, p := range provisions {
			if !isExpanded[p.Declaration.Key()] {
				isExpanded[p.Declaration.Key()] = true
				addInstance(c, d.Source(), p)
			}
		}
	}
	c.indexState()
}

// reportClassProblems is report, with the advice for what Kubernetes cannot look up.
func (c *compiler) reportClassProblems(k object.Key, problems []api.Problem) {
	for _, p := range problems {
		switch {
		case p.Code != api.CodeNotFound:
		case p.Path == ".spec.target.use":
			p.Message += " in this release, and on Kubernetes only its own release can use an instance"
		default:
			p.Hint = hintAddClass
		}
		c.report(k, p)
	}
}

func addInstance(c *compiler, cause object.Key, p access.Provision) {
	for _, o := range p.Objects {
		o, err := p.Declaration.MarkOffer(o, nil)
		if err != nil {
			c.reject(cause, "", "%v", err)
			continue
		}
		c.add(render.Document{Object: o, Origin: c.deriveOrigin(cause)})
		c.edit(o.Key(), func(tree map[string]any) {
			for name, value := range p.Declaration.ListMarks(o) {
				descend(tree, "metadata.annotations")[name] = value
			}

			if api.Secret.Is(o) {
				moveToTemplate(tree)
			}
		})
	}
}

// liveState lets a Blueprint read its instance in the cluster.
type liveState struct {
	access.State
	c *compiler
	// source is blamed for a failure.
	source object.Key
}

// GetLive implements access.LiveReader.
func (s liveState) GetLive(k object.Key) (object.Object, bool) {
	if s.c.GetLive == nil {
		return object.Object{}, false
	}

	o, err := s.c.GetLive(k)
	if err != nil {
		s.c.reject(s.source, "", "read %s: %v", k, err)
	}
	return o, !o.IsZero()
}
