package ui

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/graph"
	"github.com/writ-dev/writ/render"
)

// overview is the live graph. Requests share it, so none may change it.
type overview struct {
	*graph.Graph
	model *graph.Model
}

func (s *server) getOverview(ctx context.Context) (*overview, error) {
	return s.overview.get(ctx, func(ctx context.Context) (o *overview, err error) {
		o = new(overview)
		if o.model, err = graph.ReadCluster(ctx, s.Client, s.Home); err != nil {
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

// addDocumentEdges adds the edges of the project, since Kubernetes has no Dependencies.
// Without one, the releases' documents have what they were compiled to.
func (s *server) addDocumentEdges(ctx context.Context, o *overview) error {
	load, origin := s.loadReleases, "On Kubernetes, edges are what the releases' NetworkPolicies allow. Pass the project's directory to see its Dependencies."
	if s.LoadProject != nil {
		load, origin = s.getProject, "On Kubernetes, edges are the project's Dependencies, and have no live state."
	}
	b, err := load(ctx)
	if err != nil {
		return err
	}
	m, err := graph.ReadKubernetes(b, s.Release)
	if err != nil {
		return err
	}
	g, err := m.Select(graph.Query{})
	if err != nil {
		return err
	}
	if o.Notes = append(o.Notes, origin); s.LoadProject != nil {
		o.Notes = append(o.Notes, g.Notes...)
	}
	o.Edges, o.Nodes = g.Edges, append(o.Nodes, g.Nodes...)
	slices.SortStableFunc(o.Nodes, func(a, b graph.Node) int { return cmp.Compare(a.ID, b.ID) })
	o.Nodes = slices.CompactFunc(o.Nodes, func(a, b graph.Node) bool { return a.ID == b.ID })
	return nil
}

func (s *server) getProject(ctx context.Context) (*render.Bundle, error) {
	return s.project.get(ctx, s.LoadProject)
}

// loadReleases returns the current documents of all releases. Secrets have no values there.
func (s *server) loadReleases(ctx context.Context) (*render.Bundle, error) {
	releases, err := listVisible[api.Release](ctx, s, api.ReleaseKind, s.Namespace)
	all := new(render.Bundle)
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
		all.Documents = append(all.Documents, b.Documents...)
	}
	return all, err
}

// linkNode returns the name of a node, as a link if it is a workload.
func linkNode(id string) cell {
	parts := strings.SplitN(id, "/", 3)
	if len(parts) < 3 || parts[0] == "External" {
		kind, name, _ := strings.Cut(id, "/")
		return cell{Text: name, Detail: kind}
	}
	c := cell{Text: parts[2], Detail: parts[0] + " · " + parts[1]}
	if slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return k.Kind == parts[1] }) {
		c.Link = id
	}
	return c
}
