package ui

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/graph"
	"github.com/writ-dev/writ/render"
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
		if o.model, err = graph.ReadCluster(ctx, withoutGrants{s.Client}, s.Home); err != nil {
			return nil, err
		}
		if o.Graph, err = o.model.Select(graph.Query{}); err == nil && s.Kubernetes {
			if err := s.addDocumentEdges(ctx, o); err != nil {
				o.Notes = append(o.Notes, "Dependencies are missing: "+err.Error())
			}
		}
		return o, err
	})
}

// addDocumentEdges adds the edges of documents, since Kubernetes has no Dependencies.
func (s *server) addDocumentEdges(ctx context.Context, o *overview) error {
	read, origin := s.readReleaseGraph, "On Kubernetes, edges are what the releases' NetworkPolicies allow. Pass the project's directory to see its Dependencies."
	if s.LoadProject != nil {
		read, origin = s.readProjectGraph, "On Kubernetes, edges are the project's Dependencies."
	}
	g, err := read(ctx)
	if err != nil {
		return err
	}
	o.Edges, o.Nodes, o.Notes = g.Edges, append(o.Nodes, g.Nodes...), slices.Concat(o.Notes, []string{origin}, g.Notes)
	slices.SortStableFunc(o.Nodes, func(a, b graph.Node) int { return cmp.Compare(a.ID, b.ID) })
	o.Nodes = slices.CompactFunc(o.Nodes, func(a, b graph.Node) bool { return a.ID == b.ID })
	for i, e := range o.Edges {
		if to, _ := o.findNode(e.To); to.Availability.IsDown() {
			o.Edges[i].Phase, o.Edges[i].Reason = access.Pending, to.Name+": "+to.Health.Message
		}
	}
	return nil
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

func (s *server) readProjectGraph(ctx context.Context) (*graph.Graph, error) {
	p, err := s.getProject(ctx)
	if err != nil {
		return nil, err
	}
	release, _ := p.Source.Release(p.Spec)
	m, err := graph.ReadKubernetes(p.Bundle, release)
	if err != nil {
		return nil, err
	}
	return m.Select(graph.Query{})
}

// readReleaseGraph reads the current documents of all releases. Secrets have no values there.
func (s *server) readReleaseGraph(ctx context.Context) (*graph.Graph, error) {
	releases, err := listVisible[api.Release](ctx, s, api.ReleaseKind, s.Namespace)
	if err != nil {
		return nil, err
	}
	var documents []render.Document
	for _, r := range releases {
		history, err := apply.History(ctx, s.Client, r.Namespace, r.Name)
		if err != nil {
			return nil, err
		} else if len(history) == 0 {
			continue
		}
		b, err := history[0].LoadBundle(ctx)
		if err != nil {
			return nil, err
		}
		documents = append(documents, b.Documents...)
	}
	return graph.ReadCompiled(documents)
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
