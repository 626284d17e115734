package desired

import (
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// keepRouteNames gives a renamed Ingress its live name if its controller refuses a second Ingress
// for a host and path. The two could not overlap, and no address depends on the name.
func (p *builder) keepRouteNames(ctx context.Context) error {
	for _, item := range p.Record.Spec.Inventory {
		k := record.ItemKey(item)
		if !manifest.HasKind(k, api.Ingress) || p.Written[k] {
			continue
		}

		live, err := p.Cluster.Get(ctx, k)
		if err != nil {
			return err
		}
		if !live.IsZero() && p.Facts.FindRouter(live, live).Value.RefusesDuplicates {
			if err := p.renameSuccessor(live); err != nil {
				return err
			}
		}
	}
	return nil
}

// renameSuccessor gives the name of a live Ingress to the new one that takes over a path of it.
func (p *builder) renameSuccessor(live object.Object) (err error) {
	documents := slices.Clone(p.Bundle.Documents)
	i := slices.IndexFunc(documents, func(d render.Document) bool {
		_, isHeld := p.Record.UIDs[d.Object.Key()]
		return !isHeld && api.Ingress.Is(d.Object) && d.Object.Namespace() == live.Namespace() && sharesPath(live, d.Object)
	})
	if i < 0 || !p.Facts.FindRouter(documents[i].Object, object.Object{}).Value.RefusesDuplicates {
		return nil
	}

	declared := documents[i].Object
	tree := declared.Tree()
	reference.Node{Value: tree}.Get("metadata").SetText("name", live.Name())
	if documents[i].Object, err = object.FromTree(tree); err != nil {
		return err
	}

	p.Bundle = p.Bundle.WithDocuments(documents)
	p.Written[live.Key()] = true
	p.Warnings.Add(fmt.Sprintf("%s keeps the name %s, because its controller refuses two Ingresses for one path; to say so in an app, write ingress: name: %[2]q",
		declared.Key(), live.Name()))
	return nil
}

func sharesPath(a, b object.Object) bool {
	others := reference.ListRouteRules(b)
	return slices.ContainsFunc(reference.ListRouteRules(a), func(rule reference.RouteRule) bool { return slices.ContainsFunc(others, rule.HasSameRequests) })
}
