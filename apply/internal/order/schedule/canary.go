package schedule

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/canaryplan"
	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/annotation"
)

// placeCanaries puts a canary before each commit that has Deployments with one. A rollback and a
// drift correction have none.
func placeCanaries(ctx context.Context, p inputs, l *layout) error {
	if p.Rollback > 0 || !slices.ContainsFunc(p.Items, (*change.Item).DeclaresCanary) {
		return nil
	}

	in, err := buildCanaryInput(ctx, p, l)
	if err != nil {
		return err
	}
	due, warnings, err := canaryplan.Decide(ctx, in)
	p.warnings.Add(warnings...)
	if err != nil || len(due) == 0 {
		return err
	}

	index := l.indexCommits()
	listMembers := func(b *batch) []*change.Item {
		return slices.DeleteFunc(slices.Clone(p.Items), func(it *change.Item) bool {
			isMember := cmp.Or(index[it.Key], l.commits[len(l.commits)-1]) == b
			return !isMember || !it.Action.IsWrite() && b != &l.early
		})
	}

	committed := listMembers(&l.early)
	for _, next := range l.commits {
		members := listMembers(next)
		s, err := canaryplan.PlanStage(ctx, in, due, canaryplan.Commit{Members: collectItemKeys(members), Earlier: collectItemKeys(committed)})
		if err != nil {
			return err
		}

		if len(s.Canaries) > 0 {
			created := slices.DeleteFunc(slices.Clone(members), func(it *change.Item) bool { return !slices.Contains(s.Created, it.Key) })
			if err := (&wavePlanner{p, l}).dryRunCanary(ctx, slices.Concat(committed, created)); err != nil {
				return err
			}
			next.addCanary(s)
			p.warnings.Add(s.Warnings...)
		}
		committed = append(committed, members...)
	}
	return nil
}

func (b *batch) addCanary(s canaryplan.Stage) {
	b.canary = &batch{Members: s.Created}
	for _, c := range s.Canaries {
		b.canaries = append(b.canaries, plan.Canary(c))
	}

	for _, e := range s.Extensions {
		b.canary.widen(widening{Key: e.Key, addsAccess: e.AddsAccess})
	}
	b.canary.widen(b.widenings...) // without these, the new pods get no requests
	b.widenings = nil
}

func collectItemKeys(items []*change.Item) map[object.Key]bool {
	keys := map[object.Key]bool{}
	for _, it := range items {
		keys[it.Key] = true
	}
	return keys
}

// dryRunCanary validates what exists during a canary, on a cluster whose admission compares objects.
func (p *wavePlanner) dryRunCanary(ctx context.Context, items []*change.Item) error {
	if !p.Target.IsTransactional() {
		return nil
	}
	err := p.dryRunStage(ctx, items)
	if err == nil || errors.Is(err, plan.ErrMoved) {
		return err
	}
	return append(diag.From(err), diag.Diagnostic{
		Code: canaryplan.Code, Message: "the new objects are created before the canary, and are not valid without the other changes",
		Hint: "apply what they refer to first, or move it into an earlier wave with " + annotation.Wave,
	})
}

var canaryActions = map[plan.Action]canaryplan.Action{
	plan.Unchanged: canaryplan.Unchanged, plan.Create: canaryplan.Create, plan.Update: canaryplan.Update, plan.Replace: canaryplan.Replace, plan.Delete: canaryplan.Delete,
}

func buildCanaryInput(ctx context.Context, p inputs, l *layout) (canaryplan.Input, error) {
	given, err := p.Cluster.Kinds.Place(ctx, p.Given, p.Namespace, p.Target)
	if err != nil {
		return canaryplan.Input{}, err
	}

	in := canaryplan.Input{
		Client: p.Cluster.Client, ListVisible: p.Cluster.List, Documents: slices.Collect(manifest.All(given)), Digest: p.Given.Digest,
		LastCanary: p.Record.Spec.Canary, RollbackCommand: p.FormatCommand("rollback", fmt.Sprint(p.Record.Spec.Revision)),
		SkipsCanaries: p.options.SkipsCanaries, RepeatsRevision: p.RepeatsRevision,
		IsKubernetes: !p.Target.ServesWritKinds(), CheckPrometheusURL: p.options.CheckPrometheusURL,
	}
	if p.Given.Kubernetes != nil && in.IsKubernetes {
		in.Prometheus = p.Given.Kubernetes.Prometheus
	}
	for _, it := range p.Items {
		c := canaryplan.Change{
			Change: l.deletions.describe(p.BuildChange(it)), Action: canaryActions[it.Action], Document: it.Document, Result: it.Result, Paths: it.ListChangedPaths(),
			IsExtensible: isExtensible(it), IsLiveConfig: manifest.IsLiveConfig(it.Document), Retires: l.deletions.retiring[it.Key], IsSuccessor: slices.Contains(l.order.Successors, it.Key),
		}
		in.Changes = append(in.Changes, c)

		if it.DeclaresCanary() {
			in.Deployments = append(in.Deployments, buildCanaryDeployment(p, l, it, c))
		}
	}
	return in, nil
}

func buildCanaryDeployment(p inputs, l *layout, it *change.Item, c canaryplan.Change) canaryplan.Deployment {
	d := canaryplan.Deployment{
		Change: c, Pos: it.Pos, Previous: it.Previous, Hold: it.Hold,
		IsAdopted: it.Adopted, ChangesTemplate: !it.Result.IsZero() && it.ReplacesPods(),
		Unreachable: l.order.Unreachable[it.Key],
	}

	for _, rule := range p.Items {
		if !change.GivesAccessTo(rule.Document, it.Key) {
			continue
		}

		d.LosesLogin = d.LosesLogin || p.endsLoginAtOnce(rule)
		if move := change.CompareProviders(rule.Live, rule.Document); move != nil {
			d.ProviderMove = cmp.Or(d.ProviderMove, move.Dependency+" moves to "+move.New)
		}
	}
	return d
}
