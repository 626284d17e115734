package ui

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/view/graph"
)

// overview is the live graph. Requests share it, so none may change it.
type overview struct {
	*graph.Graph
	model *graph.Model
}

// withoutGrants skips a large list. The graph needs it only to explain access in observe mode.
type withoutGrants struct{ api.Client }

func (c withoutGrants) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	if k.Kind == api.GrantKind.Kind {
		return new(api.List), nil
	}
	return c.Client.List(ctx, k, o)
}

func (s *server) getOverview(ctx context.Context) (*overview, error) {
	return s.overview.get(ctx, func(ctx context.Context) (o *overview, err error) {
		o = new(overview)
		if s.Kubernetes {
			o.model, err = graph.ReadLiveKubernetes(ctx, s.Direct, s.Home)
		} else {
			o.model, err = graph.ReadCluster(ctx, withoutGrants{s.Client}, s.Home)
		}
		if err != nil {
			return nil, err
		}

		o.Graph, err = o.model.Select(graph.Query{})
		if err == nil && s.Kubernetes && s.LoadProject != nil {
			if err := s.addUnenforcedEdges(ctx, o); err != nil {
				o.Notes = append(o.Notes, "the project's Dependencies are missing: "+err.Error())
			}
		}
		return o, err
	})
}

// addUnenforcedEdges adds the Dependencies of a project from which no policies are generated.
func (s *server) addUnenforcedEdges(ctx context.Context, o *overview) error {
	p, err := s.getProject(ctx)
	if err != nil {
		return err
	}
	if p.Bundle.Kubernetes.IsEnforced() {
		return nil
	}

	release, _ := p.Source.Release(p.Spec)
	m, err := graph.ReadKubernetes(p.Bundle, release)
	if err != nil {
		return err
	}
	g, err := m.Select(graph.Query{})
	if err != nil {
		return err
	}

	o.Notes = append(o.Notes, g.Notes...)
	o.Nodes = append(o.Nodes, g.Nodes...)
	slices.SortStableFunc(o.Nodes, func(a, b graph.Node) int { return cmp.Compare(a.ID, b.ID) })
	o.Nodes = slices.CompactFunc(o.Nodes, func(a, b graph.Node) bool { return a.ID == b.ID })
	for _, e := range g.Edges {
		o.addDeclaredEdge(e)
	}
	return nil
}

// addDeclaredEdge adds an edge of the documents, in place of the same allowed one that was observed.
func (o *overview) addDeclaredEdge(e graph.Edge) {
	if to, _ := o.findNode(e.To); to.Availability.IsDown() {
		e.Phase = access.Pending
		e.Reason = to.Name + ": " + to.Health.Message
	}

	o.Edges = slices.DeleteFunc(o.Edges, func(live graph.Edge) bool {
		isSame := live.From == e.From && live.To == e.To && live.Port.Number == e.Port.Number
		return isSame && live.Undeclared && live.Attempts == 0
	})
	o.Edges = append(o.Edges, e)
}

func (o *overview) findNode(id string) (graph.Node, bool) {
	if i, ok := slices.BinarySearchFunc(o.Nodes, id, func(n graph.Node, id string) int { return cmp.Compare(n.ID, id) }); ok {
		return o.Nodes[i], true
	}
	return graph.Node{}, false
}

func (s *server) getProject(ctx context.Context) (*Project, error) {
	return s.project.get(ctx, s.LoadProject)
}

// linkNode returns the name of a node, as a link if it is a workload.
func linkNode(id string) cell {
	parts := strings.SplitN(id, "/", 3)
	if len(parts) < 3 || parts[0] == "External" {
		kind, name, _ := strings.Cut(id, "/")
		return cell{Text: name, Detail: kind}
	}
	c := cell{Text: parts[2], Detail: parts[0] + " · " + parts[1]}
	if graph.IsWorkload(parts[1]) {
		c.Link = id
	}
	return c
}
