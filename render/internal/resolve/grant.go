package resolve

import (
	"slices"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render/internal/content"
)

const gatewayGroup = "gateway.networking.k8s.io"

// followGrant looks for the ReferenceGrant that Gateway API requires for a Service or
// Secret in another namespace.
func (x *Index) followGrant(d *document, r reference.Reference) []link {
	k := r.Target
	needsGrant := d.key.Group == gatewayGroup && k.Group == "" && k.Namespace != d.key.Namespace
	if !needsGrant || d.isFloating() || content.IsVariable(k.Namespace+k.Name) {
		return nil
	}

	field := r.Path + " grant"
	grants := x.siblings[object.Key{Group: gatewayGroup, Kind: "ReferenceGrant", Namespace: k.Namespace}]
	if slices.ContainsFunc(grants, func(def definition) bool { return allowsReference(def.source.grant, d.key, k) }) {
		return []link{{path: r.Path, field: field}}
	}

	v := verdict{hint: "add or correct one in the namespace " + k.Namespace}
	if len(grants) > 0 || x.isClosed(k.Namespace) {
		v.standing = isMistake
	}
	l := newUnresolvedLink(r.Path, v, "no ReferenceGrant allows the namespace %s to use %s", d.key.Namespace, k)
	l.field = field
	return []link{l}
}

func allowsReference(grant reference.Node, from, to object.Key) bool {
	hasItem := func(list, kind, field, want string) bool {
		return slices.ContainsFunc(grant.Find(list), func(item reference.Node) bool {
			have := item.Text(field)
			return item.Text("kind") == kind && (have == "" || have == want || content.IsVariable(have))
		})
	}
	return hasItem("from", from.Kind, "namespace", from.Namespace) && hasItem("to", to.Kind, "name", to.Name)
}
