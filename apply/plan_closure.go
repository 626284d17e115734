package apply

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Closure lists the objects that a Dependency provisions or releases, transitively. A
// shared instance is created for its first consumer and removed after its last.
type Closure struct {
	// Dependency identifies the Dependency as "namespace/name".
	Dependency string `json:"dependency"`
	// Added lists the objects that the Dependency starts to use.
	Added []api.ProvisionedObject `json:"added,omitempty"`
	// Released lists the objects that the Dependency no longer uses.
	Released []api.ProvisionedObject `json:"released,omitempty"`
}

// RetainData marks the released claims as retained, as they are when another provider
// takes the place of their instance.
func (c *Closure) RetainData() {
	for i, o := range c.Released {
		c.Released[i].Retained = o.Kind == api.PersistentVolumeClaim.Kind
	}
}

// listClosures compares what the server recorded with what its dry run did.
func (p *planner) listClosures() (closures []Closure) {
	for _, it := range p.items {
		if it.kind.GVK() != api.DependencyKind.GVK() || !slices.Contains([]Action{Create, Update, Replace, Delete}, it.Action) {
			continue
		}
		c := Closure{Dependency: it.Key.Namespace + "/" + it.Key.Name, Added: subtractClosure(it.result, it.live), Released: subtractClosure(it.live, it.result)}
		if keepsOldData(it.live, it.result) {
			c.RetainData()
		}
		if len(c.Added)+len(c.Released) > 0 {
			closures = append(closures, c)
		}
	}
	return closures
}

func subtractClosure(a, b object.Object) []api.ProvisionedObject {
	return slices.DeleteFunc(readClosure(a), func(x api.ProvisionedObject) bool {
		return slices.ContainsFunc(readClosure(b), func(y api.ProvisionedObject) bool { return x.Key("") == y.Key("") })
	})
}

func readClosure(o object.Object) []api.ProvisionedObject {
	if d := findDependency(o); d != nil && d.Spec.Target.Provisions() {
		return slices.Clone(d.Status.Provisioned)
	}
	return nil
}

// listReleasedClaims returns the claims that a Dependency provisioned and the plan deletes.
func (p *Plan) listReleasedClaims(dependency object.Key) (claims []object.Key) {
	for _, c := range p.Closures {
		if c.Dependency != dependency.Namespace+"/"+dependency.Name {
			continue
		}
		for _, o := range c.Released {
			if o.Kind == api.PersistentVolumeClaim.Kind && !o.Retained {
				claims = append(claims, o.Key(dependency.Namespace))
			}
		}
	}
	return claims
}

func (p *Plan) printClosures(out *printer) {
	for _, c := range p.Closures {
		out.line("", "provisioned for %s:", c.Dependency)
		namespace, _, _ := strings.Cut(c.Dependency, "/")
		for _, o := range c.Added {
			if p.reusesClaim(o.Key(namespace)) {
				out.line("", "    %s %s was retained from an earlier instance, and is used again", o.Kind, o.Name)
			} else {
				out.line(green, "  + %s %s", o.Kind, o.Name)
			}
		}
		for _, o := range c.Released {
			switch {
			case o.Retained:
				out.line("", "    %s %s is retained", o.Kind, o.Name)
			case o.Kind == api.PersistentVolumeClaim.Kind:
				out.line(red, "  - %s %s, with its data", o.Kind, o.Name)
			default:
				out.line(red, "  - %s %s", o.Kind, o.Name)
			}
		}
	}
}
