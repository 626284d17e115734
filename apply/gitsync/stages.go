package gitsync

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang/diag"
)

// runStages runs the plan as far as it gets without waiting long. Kubernetes has no
// transactions, so the status says beforehand that the commit may be partly applied,
// in case this process dies.
func (p *pass) runStages(ctx context.Context) {
	earlier := p.source.Status.Rollout
	begun := p.memory.begun
	p.beginRollout()
	staged := !p.loop.o.Target.IsTransactional()
	if staged && !p.changes.Empty() {
		status := *p.before
		status.Conditions, status.Rollout = slices.Clone(status.Conditions), p.source.Status.Rollout
		status.PartialRevision = p.commit.String()
		if !p.offline {
			status.FetchedRevision = p.commit.String()
			p.set(&status, api.SourceReady, metav1.ConditionFalse, Progressing, fmt.Sprintf("applying %s: %s", p.commit, p.plan.Counts()))
		}
		if err := p.writeStatus(ctx, status); err != nil {
			p.fail(api.SourceApplied, reasonCluster, true, fmt.Errorf("write status: %w", err))
			return
		}
	}
	options := p.buildRunOptions()
	options.Canary = p.buildCanaryOptions(ctx)
	options.Progress = p.captureCanaryLogs(ctx, options.Canary.Metrics)
	run := apply.NewRun(p.client, p.plan, options)
	err := p.executeRun(ctx, run)
	if run.Lag != nil {
		p.memory.lags = append(p.memory.lags, run.Lag)
	}

	if err != nil { // endRollout reports them after a success
		p.source.Status.Warnings = phrase.KeepFirst(append(p.source.Status.Warnings, run.Warnings...), maxLines)
	}

	// A pass that only resumes later stages has applied nothing new.
	if resumes := p.plan.Record != nil && p.plan.Record.Amends && !slices.ContainsFunc(p.changes.Objects, isWrite); !resumes {
		p.result = run.Result
	}
	var hook *apply.HookError
	var wave *apply.WaveError
	var waiting *apply.WaitError
	var login *apply.LoginError
	var rollback *apply.RollbackError
	var canary *apply.CanaryError
	var superseded *apply.SupersededError
	switch {
	case err == nil:
		p.applied = true
		p.endRollout(run)
		p.maySettle = len(p.drift)+len(p.plan.ListDeferred()) == 0 && !slices.ContainsFunc(p.plan.Objects, isKept)
	case errors.As(err, &rollback):
		p.reportRollback(rollback)
	case errors.As(err, &superseded):
		p.reportSuperseded(run, superseded)
	case errors.As(err, &canary):
		p.reportCanary(canary)
	case errors.As(err, &hook):
		p.reportHook(hook)
	case errors.As(err, &wave):
		p.reportWave(wave)
	case errors.As(err, &login):
		p.reportLogin(login)
	case errors.As(err, &waiting):
		p.applied, p.unready = true, waiting.Pending
	case slices.ContainsFunc(diag.From(err), func(d diag.Diagnostic) bool { return d.Code == "PARTIAL" }):
		p.source.Status.PartialRevision = p.commit.String()
		p.fail(api.SourceApplied, reasonPartial, true, fmt.Errorf("%s\n%s", describe(p.rendering.Locate(err)), p.describeProgress(ctx)))
		p.failure.places = p.locateFailure(err)
	case run.Result != nil || p.plan.Empty():
		p.recordRevision(&p.source.Status)
		p.fail(api.SourceApplied, reasonCluster, true, p.rendering.Locate(err))
	case p.isInterruptedByRollback(ctx): // the next pass needs the rollout to hold it
		p.fail(api.SourceApplied, reasonCluster, true, p.rendering.Locate(err))
	default:
		p.source.Status.Rollout = earlier
		p.memory.begun = begun
		p.refused(err)
		// The lock that a killed apply left on the release expires within seconds.
		p.failure.passing = p.failure.passing || staged
	}
}

// reportSuperseded records a Run whose release another apply has taken over. It keeps the
// rollout, from which the next pass decides whether to apply again or to hold a rollback.
func (p *pass) reportSuperseded(run *apply.Run, e *apply.SupersededError) {
	s := &p.source.Status
	if run.Result != nil || p.plan.Empty() {
		p.recordRevision(s)
	} else if p.release.Spec.Rollback > 0 {
		s.Digest = "" // the next pass must not hold what this one has begun
	}
	if e.Partial {
		s.PartialRevision = p.commit.String()
	}

	p.fail(api.SourceApplied, reasonCluster, true, e)
}

func isWrite(o apply.ObjectPlan) bool {
	return slices.Contains([]apply.Action{apply.Create, apply.Update, apply.Replace, apply.Delete}, o.Action)
}

// isKept reports whether a later plan may delete the object without a new commit.
func isKept(o apply.ObjectPlan) bool { return o.Action == apply.Keep && o.RetainedFor == 0 }

// describeProgress lists which changes of a stopped apply are in the cluster.
func (p *pass) describeProgress(ctx context.Context) string {
	groups := map[string][]string{}
	for _, o := range p.plan.Objects {
		if !isWrite(o) {
			continue
		}
		state := "not applied"
		if live, err := p.client.Get(ctx, o.Key); err != nil && !apierrors.IsNotFound(err) {
			state = "unknown"
		} else if isApplied(o, live) {
			state = "applied"
		}
		groups[state] = append(groups[state], fmt.Sprintf("%s %s", o.Action, o.Key))
	}
	var lines []string
	for _, state := range slices.Sorted(maps.Keys(groups)) {
		lines = append(lines, state+": "+strings.Join(phrase.KeepFirst(groups[state], maxLines), ", "))
	}
	return strings.Join(lines, "\n")
}

func isApplied(o apply.ObjectPlan, live object.Object) bool {
	if gone := live.IsZero() || live.Meta().DeletionTimestamp != ""; gone || o.Action == apply.Delete {
		return gone && o.Action == apply.Delete
	}
	if o.Base == nil || o.Base.UID != live.Meta().UID {
		return true
	}
	if o.Action == apply.Replace || o.Base.ResourceVersion == live.Meta().ResourceVersion {
		return false
	}
	// A status update changes the resourceVersion too.
	was, is := o.Base.Object.Meta(), live.Meta()
	return live.Tree()["status"] == nil || !reflect.DeepEqual(live.Tree()["spec"], o.Base.Object.Tree()["spec"]) ||
		!maps.Equal(is.Labels, was.Labels) || !maps.Equal(is.Annotations, was.Annotations)
}
