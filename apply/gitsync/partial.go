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
	"github.com/writ-dev/writ/lang/diag"
)

// applyPlan commits the plan. Kubernetes has no transactions, so the status says
// beforehand that the commit may be partly applied, in case this process dies.
func (p *pass) applyPlan(ctx context.Context) bool {
	var err error
	staged := !p.loop.o.Target.IsTransactional()
	if staged && !p.plan.Empty() {
		status := *p.before
		status.Conditions = slices.Clone(status.Conditions)
		status.FetchedRevision, status.PartialRevision = p.commit.String(), p.commit.String()
		p.set(&status, api.SourceReady, metav1.ConditionFalse, Progressing, fmt.Sprintf("applying %s: %s", p.commit, p.plan.Counts()))
		if err = p.writeStatus(ctx, status); err != nil {
			p.fail(api.SourceApplied, reasonCluster, true, fmt.Errorf("write status: %w", err))
			return false
		}
	}
	p.result, err = apply.Apply(ctx, p.client, p.plan, apply.CommitOptions{
		Bundle: p.rendering.Bundle, Consent: consentTo(p.plan), Hooks: &apply.HookOptions{Timeout: hookTimeout, NoRetry: true},
	})
	var hook *apply.HookError
	switch {
	case err == nil:
		return true
	case errors.As(err, &hook):
		p.reportHook(hook)
	case slices.ContainsFunc(diag.From(err), func(d diag.Diagnostic) bool { return d.Code == "PARTIAL" }):
		p.source.Status.PartialRevision = p.commit.String()
		p.fail(api.SourceApplied, reasonPartial, true, fmt.Errorf("%s\n%s", describe(p.rendering.Locate(err)), p.describeProgress(ctx)))
	default:
		p.refused(err)
		// The lock that a killed apply left on the release expires within seconds.
		p.failure.passing = p.failure.passing || staged
	}
	return false
}

// describeProgress lists which changes of a stopped apply are in the cluster.
func (p *pass) describeProgress(ctx context.Context) string {
	groups := map[string][]string{}
	for _, o := range p.plan.Objects {
		if !slices.Contains([]apply.Action{apply.Create, apply.Update, apply.Replace, apply.Delete}, o.Action) {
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
		lines = append(lines, state+": "+strings.Join(bounded(groups[state]), ", "))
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
