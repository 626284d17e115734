package canaryplan

import (
	"context"
	"errors"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/annotation"
)

// Decide returns the canaries of the Deployments whose new pods are tested, and warnings about
// what goes untested. A canary that is due but cannot run is an error.
func Decide(ctx context.Context, in Input) (due []Canary, warnings []string, _ error) {
	for _, d := range in.Deployments {
		c, found, err := decideCanary(ctx, in, d)
		if err != nil {
			return nil, nil, err
		}

		warnings = append(warnings, found...)
		if c != nil {
			due = append(due, *c)
		}
	}
	return due, warnings, nil
}

// decideCanary returns nil if a Deployment needs no canary, or cannot have one.
func decideCanary(ctx context.Context, in Input, d Deployment) (_ *Canary, warnings []string, _ error) {
	if err := checkPrometheusHost(in); err != nil {
		return nil, nil, d.refuse("its canary cannot query kubernetes.prometheus.url: "+err.Error(), "")
	}
	if evadesCanary(in, d) {
		hint := "restore them with " + in.RollbackCommand + ", or pass --skip-canaries"
		return nil, nil, d.refuse("its last canary has not passed, and cannot run again without the old pods", hint)
	}
	if d.Action == Create {
		return nil, warnOfRename(in, d), nil
	}

	spec, err := annotation.ParseCanary(d.Document)
	if err != nil {
		return nil, nil, d.refuse(err.Error(), "")
	}
	if d.Action != Replace && canary.ReadState(d.Live) == nil && !d.ChangesTemplate {
		return nil, warnOfUntestedChanges(in, d, false), nil
	}

	why, err := explainSkip(ctx, in, d)
	if err != nil {
		return nil, nil, d.refuse(err.Error(), "")
	}
	if why != "" {
		return nil, []string{fmt.Sprintf("%s has no canary, because %s", d.Key, why)}, nil
	}

	if err := checkOverlap(d); err != nil {
		return nil, nil, err
	}
	return buildCanary(ctx, in, d, *spec)
}

// buildCanary returns the canary of a Deployment that is tested.
func buildCanary(ctx context.Context, in Input, d Deployment, spec api.Canary) (_ *Canary, warnings []string, err error) {
	c := &Canary{Key: d.Key, Pos: d.Pos, Canary: spec}
	if in.Prometheus != nil {
		c.Prometheus = in.Prometheus.GetAddress()
		c.PrometheusAccess = in.Prometheus.Access
	}

	if !in.IsKubernetes || c.Prometheus != "" {
		if c.Alerts, err = listWatchedWorkloads(ctx, in, d); err != nil {
			return nil, nil, err
		}
		if warnings, err = warnOfUnwatchedConsumers(ctx, in, c); err != nil {
			return nil, nil, err
		}
	} else if len(c.Checks) > 0 {
		return nil, nil, d.refuse("the checks of its canary need Prometheus", "set kubernetes.prometheus in writ.yaml")
	}

	subject := alerting.Subject{Workload: api.WorkloadReference{Kind: d.Key.Kind, Name: d.Key.Name}, Kubernetes: c.Prometheus != ""}
	for name, check := range c.Checks {
		if _, err := subject.Scope(check.Expr); err != nil {
			return nil, nil, d.refuse(fmt.Sprintf("canary.checks.%s: %v", name, err), "")
		}
	}

	if last := in.LastCanary; last.HasFailed(d.Key) && last.Digest == in.Digest {
		warnings = append(warnings, "the last canary of these documents failed: "+last.Failure)
	}
	if _, n := workload.ReadPods(d.Live); int64(slices.Max(c.ListSteps())) > n {
		warnings = append(warnings, fmt.Sprintf("%s has %d replicas, so no step of its canary has more new pods", d.Key, n))
	}
	return c, append(warnings, warnOfUntestedChanges(in, d, true)...), nil
}

// refuse returns the error for a canary that cannot run.
func (d Deployment) refuse(message, hint string) error {
	return diag.List{{Code: Code, Pos: d.Pos, Object: d.Key.String(), Message: message, Hint: hint}}
}

// checkPrometheusHost applies Input.CheckPrometheusURL to the project's setting.
func checkPrometheusHost(in Input) error {
	if in.Prometheus == nil || in.CheckPrometheusURL == nil {
		return nil
	}

	address, err := api.ParsePrometheusAddress(in.Prometheus.GetAddress())
	if err != nil || address.URL == nil {
		return err
	}
	return in.CheckPrometheusURL(address.URL)
}

// checkOverlap returns an error if the old and the new pods cannot serve side by side.
func checkOverlap(d Deployment) error {
	switch {
	case d.ProviderMove != "":
		hint := "change the provider in an apply of its own, with --skip-canaries"
		return d.refuse("its canary and its old pods would use different data, because "+d.ProviderMove, hint)
	case d.LosesLogin:
		hint := "pass --skip-canaries, or rotate without " + api.RotateNow
		return d.refuse("its old pods would lose their credentials while its canary runs", hint)
	case d.Unreachable != "":
		hint := "keep a targetPort name that both versions have, or let the new pods serve the old port too; --skip-canaries replaces the pods without a check"
		return d.refuse("the pods of its canary cannot get requests, because "+d.Unreachable, hint)
	}
	return nil
}

// evadesCanary reports whether a template would go untested only because the Deployment was
// deleted or scaled to zero since its canary began.
func evadesCanary(in Input, d Deployment) bool {
	last := in.LastCanary
	isOpen := last != nil && (last.Failure == "" || last.HasFailed(d.Key))
	if !isOpen || in.SkipsCanaries || d.Previous.IsZero() {
		return false
	}

	_, had := workload.ReadPods(d.Previous)
	_, running := workload.ReadPods(d.Live)
	_, wanted := workload.ReadPods(d.Result)
	return had > 0 && running == 0 && wanted > 0 && canary.Identify(d.Document) != canary.Identify(d.Previous)
}

// explainSkip returns why a Deployment gets new pods without a canary, or "".
func explainSkip(ctx context.Context, in Input, d Deployment) (string, error) {
	held := canary.ReadState(d.Live)
	_, running := workload.ReadPods(d.Live)
	_, wanted := workload.ReadPods(d.Result)

	switch live, err := api.Decode[appsv1.Deployment](d.Live); {
	case err != nil:
		return "", err
	case in.SkipsCanaries:
		return "canaries are skipped", nil
	case d.Action == Replace:
		return "it is deleted and recreated", nil
	case d.IsAdopted || !canary.IsOwned(d.Live):
		return "the release has yet to own its fields", nil
	case running == 0 || wanted == 0:
		return "it has no replicas", nil
	case in.RepeatsRevision:
		return "this plan corrects drift", nil
	case live.Spec.Paused && held == nil: // A pause during a hold fails the canary instead.
		return "", errors.New("it is paused, so its canary cannot start; resume it with 'kubectl rollout resume'")
	}

	sets, err := canary.ListSets(ctx, in.Client, d.Live)
	planned := canary.FindSet(sets, d.Result)
	if planned == nil {
		return "", err
	}

	// The pods of a canary become available if an edit ends its hold.
	isTested := held != nil && (held.Recover(sets).Tested == planned.Name || planned == canary.FindSet(sets, d.Live))
	if d.Hold.EndsCanary || (planned.Status.AvailableReplicas > 0 && !isTested) {
		return "it returns to the version that is serving", nil
	}
	return "", nil
}
