package copies

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/isolate"
	"github.com/writ-dev/writ/internal/phrase"
)

// anyOrdinal ends a name that stands for the claims of all replicas.
const anyOrdinal = "*"

// holdings has the names that objects are created under, each with the creation time of the
// object that asks for the name, if that is known. An older object was not created for it.
type holdings map[object.Key]string

func (h holdings) has(o object.Object) bool {
	anyReplica := o.Key()
	anyReplica.Name = strings.TrimRight(o.Name(), "0123456789") + anyOrdinal

	return slices.ContainsFunc([]object.Key{o.Key(), anyReplica}, func(k object.Key) bool {
		since, isHeld := h[k]
		return isHeld && o.Meta().CreationTimestamp >= since
	})
}

// add adds the claims of a StatefulSet, the certificates of an Ingress, or the objects of an instance.
func (h holdings) add(namespace string, holder object.Object, since string) {
	switch {
	case holder.IsZero():
	case api.StatefulSet.Is(holder):
		for _, template := range (reference.Node{Value: holder.Tree()}).Texts("spec.volumeClaimTemplates.metadata.name") {
			h[api.PersistentVolumeClaim.Key(namespace, template+"-"+holder.Name()+"-"+anyOrdinal)] = since
		}
	case api.Ingress.Is(holder):
		for _, name := range (reference.Node{Value: holder.Tree()}).Texts("spec.tls.secretName") {
			h[api.Secret.Key(namespace, name)] = since
		}
	default:
		for _, provisioned := range access.ReadInstanceStatus(holder).Provisioned {
			h[provisioned.Key(namespace)] = since
		}
	}
}

// contents is one reading of a copy's namespace.
type contents struct {
	kinds   []api.Kind
	objects []object.Object
	// unlisted names the kinds that could not be read, and undiscovered says that more may exist.
	unlisted     []string
	undiscovered error
	// own is what the copy's objects hold, and others what the rest and the other releases hold.
	own, others holdings
	// hasNeighbor says that the namespace has another release.
	hasNeighbor bool
}

// owns reports whether the copy has created an object.
func (m *Mark) owns(o object.Object) bool {
	hasLabel := isLabeled(o) && o.Meta().Labels[isolate.Label] == m.label
	return hasLabel || m.Owned[o.Meta().UID] != ""
}

// observe reads the copy's namespace, and adds the objects that were created for the copy to
// m.Owned. The evidence goes with their holders, so every change and removal begins with this.
//
// expected has the names that the current apply needs. If it is not nil, only their kinds and those
// of holders are read.
func (m *Mark) observe(ctx context.Context, c *deploy.Cluster, expected holdings) (*contents, error) {
	found := &contents{}
	kinds, err := c.Direct.Kinds(ctx)
	if errors.As(err, new(*api.IncompleteDiscoveryError)) {
		found.undiscovered = err
	} else if err != nil {
		return nil, fmt.Errorf("read API discovery: %w", err)
	}

	isNeeded := map[string]bool{}
	for _, k := range []api.Kind{api.PersistentVolumeClaim, api.Secret, api.StatefulSet, api.Ingress, api.DependencyKind, api.ServiceInstanceKind} {
		isNeeded[k.Kind] = true
	}
	for k := range expected {
		isNeeded[k.Kind] = true
	}
	found.kinds = slices.DeleteFunc(slices.Clone(kinds), func(k api.Kind) bool { return !k.Namespaced || expected != nil && !isNeeded[k.Kind] })

	found.objects, found.unlisted, err = listContents(ctx, c.Direct, found.kinds, m)
	if err != nil {
		return nil, err
	}
	releases, err := c.List(ctx, api.ReleaseKind, api.ListOptions{Namespace: m.Namespace})
	if err != nil {
		return nil, fmt.Errorf("list the releases in namespace %s: %w", m.Namespace, err)
	}

	inventory := map[object.Key]string{} // the UIDs in the copy's release
	listedByOthers := holdings{}
	for _, o := range releases.Items {
		release, err := api.Decode[api.Release](o)
		if err != nil {
			return nil, err
		}

		isOwn := o.Name() == m.getReleaseName()
		found.hasNeighbor = found.hasNeighbor || !isOwn
		for _, item := range release.Spec.Inventory {
			k := object.Key{Group: item.Group, Kind: item.Kind, Namespace: item.Namespace, Name: item.Name}
			if isOwn {
				inventory[k] = item.UID
			} else {
				listedByOthers[k] = ""
			}
		}
	}

	// An object that is found may hold more, as the StatefulSet of an instance does.
	for known := -1; known < len(m.Owned); {
		known = len(m.Owned)
		found.own, found.others = holdings{}, maps.Clone(listedByOthers)
		for _, o := range found.objects {
			if m.owns(o) && !listedByOthers.has(o) {
				found.own.add(m.Namespace, o, o.Meta().CreationTimestamp)
			} else {
				found.others.add(m.Namespace, o, "")
			}
		}

		for _, o := range found.objects {
			uid := o.Meta().UID
			if m.owns(o) && api.PersistentVolumeClaim.Is(o) { // its volume has no label
				m.Owned[uid] = o.Key().Kind
			}
			if m.owns(o) || found.others.has(o) || slices.Contains(m.Foreign, uid) {
				continue
			}

			listedUID, isListed := inventory[o.Key()]
			isAwaited := isListed && listedUID == "" // a killed apply has not recorded it
			isHeld := isAwaited || found.own.has(o) || expected.has(o)
			if listedUID == uid || isHeld && isAutomatic(o) {
				m.Owned[uid] = o.Key().Kind
			}
		}
	}
	return found, nil
}

// isAutomatic reports whether Writ or a controller has created an object. It ignores later edits with kubectl.
func isAutomatic(o object.Object) bool {
	creators := slices.DeleteFunc(listManagers(o), func(manager string) bool {
		return slices.Contains([]string{"kubectl-annotate", "kubectl-edit", "kubectl-label", "kubectl-patch"}, manager)
	})
	return isGenerated(o) || areOfCluster(creators, o)
}

// reserveNames sets c.expected, and records in m the objects that have those names and are not
// the copy's. A guest fails instead, since it would use somebody else's data.
func (c *Copy) reserveNames(ctx context.Context, m *Mark, p *apply.Plan) error {
	c.expected = holdings{}
	kinds := holdings{}
	for _, k := range slices.Concat(p.Keys(), p.ListAwaited()) {
		c.expected[k] = ""
	}
	for _, closure := range p.Closures {
		for _, o := range closure.Added {
			c.expected[o.Key(c.Namespace)] = ""
		}
		for _, o := range closure.Released {
			kinds[object.Key{Kind: o.Kind}] = ""
		}
	}

	// The names are not reserved yet, so only their kinds may count.
	for k := range c.expected {
		kinds[object.Key{Kind: k.Kind}] = ""
	}
	found, err := m.observe(ctx, c.Cluster, kinds)
	if err != nil {
		return err
	}
	if c.IsGuest && len(found.unlisted) > 0 {
		return fmt.Errorf("check that the names of the %s are free: cannot list %s", c.Identity, phrase.JoinFirst(found.unlisted, 10))
	}

	certificates := holdings{} // a guest may use those of its host
	planned := map[object.Key]bool{}
	for _, o := range p.Objects {
		planned[o.Key] = true
		switch {
		case o.Action == apply.Keep || o.Action == apply.Orphan || o.Action == apply.Delete:
			delete(c.expected, o.Key)
		case o.Key.Kind == api.Ingress.Kind:
			certificates.add(c.Namespace, o.Object, "")
		default:
			c.expected.add(c.Namespace, o.Object, "")
		}
	}

	for _, o := range found.objects {
		isTaken := c.expected.has(o)
		for k := range c.expected {
			if k.Kind == api.StatefulSet.Kind && !planned[k] && api.PersistentVolumeClaim.Is(o) { // only the server knows its claim templates
				matches, _ := path.Match("*-"+k.Name+"-[0-9]*", o.Name()) // names have no special characters
				isTaken = isTaken || matches
			}
		}

		switch {
		case m.owns(o):
		case isTaken && c.IsGuest:
			return newError(collisionHint, "%s already exists in namespace %s, and the %s needs that name; nothing was applied", formatName(o), c.Namespace, c.Identity)
		case (isTaken || certificates.has(o)) && !slices.Contains(m.Foreign, o.Meta().UID):
			m.Foreign = append(m.Foreign, o.Meta().UID)
		}
	}

	// A StatefulSet that the apply deletes may still create a claim.
	maps.Copy(c.expected, found.own)
	return nil
}
