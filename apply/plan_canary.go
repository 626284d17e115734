package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/canaryplan"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/annotation"
)

// planCanaries adds a stage before each commit that has Deployments with a canary.
// A rollback and a drift correction have none.
func (p *planner) planCanaries(ctx context.Context) error {
	if err := p.describeHolds(ctx); err != nil {
		return err
	}
	if p.options.Rollback > 0 || !slices.ContainsFunc(p.items, (*item).declaresCanary) {
		return nil
	}

	in, err := p.buildCanaryInput(ctx)
	if err != nil {
		return err
	}

	due, warnings, err := canaryplan.Decide(ctx, in)
	p.warnings = append(p.warnings, warnings...)
	if err != nil || len(due) == 0 {
		return err
	}
	return p.insertCanaryStages(ctx, in, due)
}

func (it *item) declaresCanary() bool { return canaryplan.IsDeclared(it.doc) }

// describeHolds compares the documents of held Deployments with their old pods, and warns of
// new pods that go untested.
func (p *planner) describeHolds(ctx context.Context) (err error) {
	var promotions []string
	for _, it := range p.items {
		if canary.ReadState(it.live) == nil {
			continue
		}
		if !p.options.Poll && IsCanaryAbandoned(it.live, time.Now()) {
			p.warnings = append(p.warnings, fmt.Sprintf("the new pods of %s serve, but no apply is checking them", it.Key))
		}
		if it.Action != Update {
			continue
		}

		if it.hold, err = canaryplan.CompareHold(ctx, p.client, it.live, it.result, it.listChangedPaths()); err != nil {
			return err
		}
		if it.hold.EndsCanary {
			it.Why = "the pods of its canary are removed, and the old pods stay"
		} else if len(it.hold.UnlistedPaths) > 0 {
			it.Why = "its pods are replaced; its canary has already changed " + display.ListSome(it.hold.UnlistedPaths)
		}

		if it.hold.ChangedPath != "" && !it.declaresCanary() && p.options.Rollback == 0 {
			promotions = append(promotions, fmt.Sprintf(
				"the canary of %s has not passed, and this plan replaces the old pods without one, because %s is removed", it.Key, api.AnnotationCanary))
		}
	}

	p.warnings = append(p.warnings, promotions...)
	return nil
}

func (it *item) listChangedPaths() (paths []string) {
	for _, c := range it.Changes {
		paths = append(paths, c.Path)
	}
	return paths
}

var canaryActions = map[Action]canaryplan.Action{
	Unchanged: canaryplan.Unchanged, Create: canaryplan.Create, Update: canaryplan.Update, Replace: canaryplan.Replace, Delete: canaryplan.Delete,
}

func (p *planner) buildCanaryInput(ctx context.Context) (canaryplan.Input, error) {
	given, err := p.kinds.place(ctx, p.given, p.options.Namespace, p.options.Target)
	if err != nil {
		return canaryplan.Input{}, err
	}

	in := canaryplan.Input{
		Client: p.client, ListVisible: p.listVisible, Documents: slices.Collect(documentsOf(given)), Digest: p.bundle.Digest,
		LastCanary: p.release.Spec.Canary, RollbackCommand: formatCommand("rollback", p.options, fmt.Sprint(p.release.Spec.Revision)),
		SkipsCanaries: p.options.SkipCanaries, RepeatsRevision: p.repeatsRevision(),
		IsKubernetes: !p.backend.servesWritKinds(), Prometheus: p.getPrometheus(), CheckPrometheusURL: p.options.CheckPrometheusURL,
	}
	for _, it := range p.items {
		change := canaryplan.Change{
			Change: p.buildChange(it), Action: canaryActions[it.Action], Document: it.doc, Result: it.result, Paths: it.listChangedPaths(),
			IsExtensible: it.isExtensible(), IsLiveConfig: isLiveConfig(it.doc), Retires: it.retires, IsSuccessor: slices.Contains(p.order.Successors, it.Key),
		}
		in.Changes = append(in.Changes, change)

		if it.declaresCanary() {
			in.Deployments = append(in.Deployments, p.buildCanaryDeployment(it, change))
		}
	}
	return in, nil
}

func (p *planner) buildCanaryDeployment(it *item, change canaryplan.Change) canaryplan.Deployment {
	d := canaryplan.Deployment{
		Change: change, Pos: it.Pos, Previous: it.previous, Hold: it.hold,
		IsAdopted: it.Adopted, ChangesTemplate: !it.result.IsZero() && restarts(it) != "", RestartsForValues: restartsForValues(it.doc),
		LosesLogin: p.losesLogin(it.Key), Unreachable: p.order.Unreachable[it.Key],
	}

	for _, source := range p.listChangedSources(it) {
		d.ChangedSources = append(d.ChangedSources, source.Key)
	}
	if move := p.findProviderChange(it.Key); move != nil {
		d.ProviderMove = move.Dependency + " moves to " + move.New
	}
	return d
}

// insertCanaryStages puts the canaries before the stages that commit their Deployments.
func (p *planner) insertCanaryStages(ctx context.Context, in canaryplan.Input, due []canaryplan.Canary) error {
	planned := &Plan{Stages: p.stages}
	if len(planned.Stages) == 0 {
		planned.Stages = []Stage{{Phase: PhaseApply}}
	}
	p.stages = nil

	var committed []*item
	for _, next := range planned.Stages {
		members := planned.listStageItems(next, p.items)
		s, err := canaryplan.PlanStage(ctx, in, due, canaryplan.Commit{Members: collectItemKeys(members), Earlier: collectItemKeys(committed)})
		if err != nil {
			return err
		}

		if len(s.Canaries) > 0 {
			created := slices.DeleteFunc(slices.Clone(members), func(it *item) bool { return !slices.Contains(s.Created, it.Key) })
			if err := p.dryRunCanary(ctx, slices.Concat(committed, created)); err != nil {
				return err
			}

			stage := convertCanaryStage(s)
			stage.extend(next.Extended...) // Without these widenings, the new pods get no requests.
			next.Extended = nil
			p.stages = append(p.stages, stage)
			p.warnings = append(p.warnings, s.Warnings...)
		}

		p.stages = append(p.stages, next)
		committed = append(committed, members...)
	}
	return nil
}

// listStageItems returns the items that a stage commits.
func (p *Plan) listStageItems(s Stage, items []*item) (members []*item) {
	waves := p.indexWaves()
	for _, it := range items {
		_, isInWave := waves[it.Key]
		isMember := it.Action.isWrite() && (slices.Contains(s.Members, it.Key) || (!isInWave && s.Phase == PhaseApply))
		if p.isPrepared(it.Key) {
			isMember = s.Phase == PhasePrepare
		}

		if isMember {
			members = append(members, it)
		}
	}
	return members
}

func collectItemKeys(items []*item) map[object.Key]bool {
	keys := map[object.Key]bool{}
	for _, it := range items {
		keys[it.Key] = true
	}
	return keys
}

func convertCanaryStage(s canaryplan.Stage) Stage {
	stage := Stage{Phase: PhaseCanary, Created: s.Created}
	for _, c := range s.Canaries {
		stage.Canaries = append(stage.Canaries, Canary(c))
	}
	for _, e := range s.Extensions {
		stage.extend(Extension{Key: e.Key, DataKeys: e.DataKeys, AddsAccess: e.AddsAccess})
	}
	return stage
}

// dryRunCanary validates what exists during a canary, on a cluster whose admission compares objects.
func (p *planner) dryRunCanary(ctx context.Context, items []*item) error {
	if !p.backend.isTransactional() {
		return nil
	}
	err := p.dryRunStage(ctx, items)
	if err == nil || errors.Is(err, errMoved) {
		return err
	}
	return append(diag.From(err), diag.Diagnostic{
		Code: canaryplan.Code, Message: "the new objects are created before the canary, and are not valid without the other changes",
		Hint: "apply what they refer to first, or move it into an earlier wave with " + annotation.Wave,
	})
}
