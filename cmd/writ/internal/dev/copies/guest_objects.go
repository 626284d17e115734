package copies

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// anyOrdinal ends an entry of Mark.Generated that stands for the claims of all replicas.
const anyOrdinal = "*"

// matchesAnyEntry reports whether entries like those of Mark.Generated name an object.
func matchesAnyEntry(entries []object.Key, k object.Key) bool {
	anyReplica := k
	anyReplica.Name = strings.TrimRight(k.Name, "0123456789") + anyOrdinal
	return slices.Contains(entries, k) || slices.Contains(entries, anyReplica)
}

func (m *Mark) hasGenerated(k object.Key) bool { return matchesAnyEntry(m.Generated, k) }

// listClaimEntries returns an entry for each claim template of a StatefulSet.
func listClaimEntries(namespace string, set object.Object) (entries []object.Key) {
	if set.IsZero() || !api.StatefulSet.Is(set) {
		return nil
	}

	for _, template := range (reference.Node{Value: set.Tree()}).Texts("spec.volumeClaimTemplates.metadata.name") {
		entries = append(entries, api.PersistentVolumeClaim.Key(namespace, template+"-"+set.Name()+"-"+anyOrdinal))
	}
	return entries
}

// listGenerated returns the entries that a guest's mark needs before a plan is applied. It fails
// if a new entry names an existing object, since the copy would use that and later delete it.
func (c *Copy) listGenerated(ctx context.Context, m *Mark, p *apply.Plan) ([]object.Key, error) {
	next := &Mark{Identity: c.Identity}
	if m != nil {
		next.Generated = slices.Clone(m.Generated)
	}
	if err := next.recordClaimTemplates(ctx, c.Cluster.Direct); err != nil {
		return nil, err
	}

	wanted := slices.Concat(p.Keys(), p.Provisioned)
	for _, closure := range p.Closures {
		for _, o := range closure.Added {
			wanted = append(wanted, o.Key(c.Namespace))
		}
	}
	planned := map[object.Key]apply.ObjectPlan{}
	for _, o := range p.Objects {
		planned[o.Key] = o
		wanted = append(wanted, listClaimEntries(c.Namespace, o.Object)...)
	}

	for _, k := range wanted {
		_, isDocument := c.Rendered.Bundle.Find(k)
		o, isPlanned := planned[k]
		hasLabel := isDocument || (k.Kind == api.Secret.Kind && slices.Contains(c.derived.Borrowed, k.Name))
		isClaim := k.Kind == api.PersistentVolumeClaim.Kind // its name leads to its volume
		if (hasLabel && !isClaim) || o.Action == apply.Keep || next.hasGenerated(k) {
			continue
		}

		if o.Action != apply.Create {
			if err := c.checkNameIsFree(ctx, next, k); err != nil {
				return nil, err
			}
		}
		if k.Kind == api.StatefulSet.Kind && !isPlanned { // only the server knows its claim templates
			if err := c.checkNameIsFree(ctx, next, api.PersistentVolumeClaim.Key(c.Namespace, "*-"+k.Name+"-"+anyOrdinal)); err != nil {
				return nil, err
			}
		}
		next.Generated = append(next.Generated, k)
	}

	if err := c.recordCertificates(ctx, next); err != nil {
		return nil, err
	}
	return next.Generated, nil
}

// checkNameIsFree fails if an entry names an object that the mark does not.
func (c *Copy) checkNameIsFree(ctx context.Context, m *Mark, entry object.Key) error {
	const format = "%s already exists in namespace %s, and the %s needs that name; nothing was applied"

	prefix, isPattern := strings.CutSuffix(entry.Name, anyOrdinal)
	if !isPattern {
		live, err := c.Cluster.Direct.Get(ctx, entry)
		if err == nil {
			return newError(collisionHint, format, formatName(live), c.Namespace, c.Identity)
		}
		if !apierrors.IsNotFound(err) {
			return fmt.Errorf("check that the name of %s is free: %w", entry, err)
		}
		return nil
	}

	claims, err := c.Cluster.Direct.List(ctx, api.PersistentVolumeClaim, api.ListOptions{Namespace: c.Namespace})
	if err != nil {
		return fmt.Errorf("list the claims in namespace %s: %w", c.Namespace, err)
	}
	for _, claim := range claims.Items {
		matches, _ := path.Match(prefix, strings.TrimRight(claim.Name(), "0123456789")) // names have no special characters
		if matches && !m.hasGenerated(claim.Key()) {
			return newError(collisionHint, format, formatName(claim), c.Namespace, c.Identity)
		}
	}
	return nil
}

// recordCertificates adds the Secrets that an issuer may create for the copy's Ingresses.
func (c *Copy) recordCertificates(ctx context.Context, m *Mark) error {
	for _, d := range c.Rendered.Documents {
		if !api.Ingress.Is(d.Object) {
			continue
		}

		for _, name := range (reference.Node{Value: d.Object.Tree()}).Texts("spec.tls.secretName") {
			k := api.Secret.Key(c.Namespace, name)
			if name == "" || m.hasGenerated(k) {
				continue
			}

			_, err := c.Cluster.Direct.Get(ctx, k)
			if apierrors.IsNotFound(err) {
				m.Generated = append(m.Generated, k)
			} else if err != nil {
				return fmt.Errorf("read %s: %w", k, err)
			}
		}
	}
	return nil
}

// recordClaimTemplates adds the claims of the generated StatefulSets, while those still exist.
func (m *Mark) recordClaimTemplates(ctx context.Context, c api.Client) error {
	for _, k := range m.Generated {
		if k != api.StatefulSet.Key(m.Namespace, k.Name) {
			continue
		}

		set, err := c.Get(ctx, k)
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("read %s: %w", k, err)
		}

		for _, entry := range listClaimEntries(m.Namespace, set) {
			if isGenerated(set) && !m.hasGenerated(entry) {
				m.Generated = append(m.Generated, entry)
			}
		}
	}
	return nil
}
