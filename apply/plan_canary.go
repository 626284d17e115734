package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/annotation"
)

// Canary is the planned test of one Deployment's new pods in [PhaseCanary].
type Canary struct {
	// Key identifies the Deployment.
	Key object.Key `json:"key"`
	// Pos is the source position of the Deployment.
	Pos diag.Position `json:"pos,omitzero"`
	// Canary holds the configured steps and checks.
	api.Canary
	// Alerts lists the workloads whose alerts the canary watches: the Deployment and
	// its consumers.
	Alerts []object.Key `json:"alerts,omitempty"`
	// Rules lists the declared alerts of those workloads, each of which must be evaluated.
	Rules []CanaryRule `json:"rules,omitempty"`
	// Scraped reports whether the new pods must be scraped.
	Scraped bool `json:"scraped,omitempty"`
	// MetricsDeferred reports whether the way in which the new pods are to be scraped is
	// applied only after the canary.
	MetricsDeferred bool `json:"metricsDeferred,omitempty"`
	// Prometheus is the Service or URL to query for metrics on Kubernetes.
	Prometheus string `json:"prometheus,omitempty"`
	// PrometheusAccess names the Secret and the tenant for those queries.
	PrometheusAccess api.PrometheusAccess `json:"prometheusAccess,omitzero"`
}

// HasCanaries reports whether the plan tests new pods before it replaces old ones.
func (p *Plan) HasCanaries() bool {
	return slices.ContainsFunc(p.Stages, func(s Stage) bool { return s.Phase == PhaseCanary })
}

// DescribeCanary returns the step and state of a live Deployment's canary, or "" if it has none.
func DescribeCanary(live object.Object) string {
	if s := canary.ReadState(live); s != nil {
		return alerting.CleanText(s.Message)
	}
	return ""
}

// IsCanaryAbandoned reports whether a live Deployment has a canary that no apply is
// evaluating at now: its heartbeat has stopped, or it has none and its step is overdue.
func IsCanaryAbandoned(live object.Object, now time.Time) bool {
	s := canary.ReadState(live)
	if s == nil {
		return false
	}
	if last, ok := canary.ReadHeartbeat(live); ok {
		return now.Sub(last) > canary.MaxSilence
	}
	return now.Sub(s.Due) > maxAbsence
}

// InspectCanary combines [DescribeCanary] and [IsCanaryAbandoned], for the health checks.
func InspectCanary(live object.Object, now time.Time) (description string, isAbandoned bool) {
	return DescribeCanary(live), IsCanaryAbandoned(live, now)
}

// ListCanaryPods returns the new pods of a Deployment's canary. They still exist while
// [RunOptions.Progress] reports its failure.
func ListCanaryPods(ctx context.Context, c api.Client, deployment object.Key) ([]*corev1.Pod, error) {
	live, err := c.Get(ctx, deployment)
	if err != nil {
		return nil, err
	}
	return canary.ListPods(ctx, c, live)
}

// planCanaries adds a stage before each commit that has Deployments with a canary.
// A rollback and a drift correction have none.
func (p *planner) planCanaries(ctx context.Context) error {
	if err := p.describeHolds(ctx); err != nil {
		return err
	}
	p.warnAboutPromotions()

	if p.options.Rollback > 0 || !slices.ContainsFunc(p.items, (*item).declaresCanary) {
		return nil
	}
	due := map[object.Key]Canary{}
	for _, it := range p.items {
		if c, err := p.planCanary(ctx, it); err != nil {
			return err
		} else if c != nil {
			due[it.Key] = *c
		}
	}
	if len(due) == 0 {
		return nil
	}
	if len(p.stages) == 0 {
		p.stages = []Stage{{Phase: PhaseApply}}
	}
	planned := &Plan{Stages: p.stages}
	waves := planned.indexWaves()
	p.stages = nil
	var committed []*item
	for _, next := range planned.Stages {
		members := slices.DeleteFunc(slices.Clone(p.items), func(it *item) bool {
			_, isInWave := waves[it.Key]
			if planned.isPrepared(it.Key) {
				return next.Phase != PhasePrepare
			}
			return !it.Action.isWrite() || !slices.Contains(next.Members, it.Key) && (isInWave || next.Phase != PhaseApply)
		})
		if s, created := p.buildCanaryStage(members, due); len(s.Canaries) > 0 {
			if err := p.dryRunCanary(ctx, slices.Concat(committed, created)); err != nil {
				return err
			}
			if err := p.planCanaryNeeds(ctx, &s, committed, created); err != nil {
				return err
			}
			s.extend(next.Extended...) // widenings, without which the new pods get no requests
			next.Extended = nil
			p.stages = append(p.stages, s)
		}
		p.stages, committed = append(p.stages, next), append(committed, members...)
	}
	return nil
}

func (it *item) declaresCanary() bool {
	if it.doc.IsZero() {
		return false
	}
	_, ok := it.doc.Meta().Annotations[api.AnnotationCanary]
	return ok
}

// planCanary returns nil if an item needs no canary, or cannot have one.
func (p *planner) planCanary(ctx context.Context, it *item) (*Canary, error) {
	if !it.declaresCanary() {
		return nil, nil
	}
	fail := func(err error, hint string) (*Canary, error) {
		return nil, diag.List{{Code: codeCanary, Pos: it.Pos, Object: it.Key.String(), Message: err.Error(), Hint: hint}}
	}
	if err := p.checkPrometheusHost(); err != nil {
		return fail(fmt.Errorf("its canary cannot query kubernetes.prometheus.url: %w", err), "")
	}
	if p.evadesCanary(it) {
		restore := formatCommand("rollback", p.options, fmt.Sprint(p.release.Spec.Revision))
		return fail(errors.New("its last canary has not passed, and cannot run again without the old pods"), "restore them with "+restore+", or pass --skip-canaries")
	}
	if it.Action == Create {
		p.warnAboutRename(it)
		return nil, nil
	}

	spec, err := annotation.ParseCanary(it.doc)
	if err != nil {
		return fail(err, "")
	}
	held := canary.ReadState(it.live)
	if it.Action != Replace && held == nil && restarts(it) == "" {
		p.warnAboutUntested(it, false)
		return nil, nil
	}
	why, err := p.explainSkippedCanary(ctx, it, held)
	if err != nil {
		return fail(err, "")
	} else if why != "" {
		p.warnings = append(p.warnings, fmt.Sprintf("%s has no canary, because %s", it.Key, why))
		return nil, nil
	}
	if why, err := p.explainUntestedValues(it); err != nil {
		return fail(err, hintUntestedValues)
	} else if why != "" {
		p.warnings = append(p.warnings, fmt.Sprintf("%s has no canary, because %s", it.Key, why))
		return nil, nil
	}
	if change := p.findProviderChange(it.Key); change != nil {
		hint := "change the provider in an apply of its own, with --skip-canaries"
		return fail(errors.New("its canary and its old pods would use different data, because "+change.Dependency+" moves to "+change.New), hint)
	}
	if p.losesLogin(it.Key) {
		hint := "pass --skip-canaries, or rotate without " + api.RotateNow
		return fail(errors.New("its old pods would lose their login while its canary runs"), hint)
	}
	if why := p.order.Unreachable[it.Key]; why != "" {
		hint := "keep a targetPort name that both versions have, or let the new pods serve the old port too; --skip-canaries replaces the pods without a check"
		return fail(errors.New("the pods of its canary cannot get requests, because "+why), hint)
	}

	c := &Canary{Key: it.Key, Pos: it.Pos, Canary: *spec}
	if k := p.given.Kubernetes; !p.backend.servesWritKinds() && k != nil && k.Prometheus != nil {
		c.Prometheus = k.Prometheus.GetAddress()
		c.PrometheusAccess = k.Prometheus.Access
	}
	if p.backend.servesWritKinds() || c.Prometheus != "" {
		if c.Alerts, err = p.listConsumers(ctx, it); err != nil {
			return nil, err
		}
		if err := p.warnOfUnwatchedConsumers(ctx, c); err != nil {
			return nil, err
		}
	} else if len(c.Checks) > 0 {
		return fail(errors.New("the checks of its canary need Prometheus"), "set kubernetes.prometheus in writ.yaml")
	}
	for name, check := range c.Checks {
		subject := alerting.Subject{Workload: api.WorkloadReference{Kind: it.Key.Kind, Name: it.Key.Name}, Kubernetes: c.Prometheus != ""}
		if _, err := subject.Scope(check.Expr); err != nil {
			return fail(fmt.Errorf("canary.checks.%s: %w", name, err), "")
		}
	}
	if last := p.release.Spec.Canary; last.HasFailed(it.Key) && last.Digest == p.bundle.Digest {
		p.warnings = append(p.warnings, "the last canary of these documents failed: "+last.Failure)
	}
	if _, n := pods(it.live); int64(slices.Max(c.ListSteps())) > n {
		p.warnings = append(p.warnings, fmt.Sprintf("%s has %d replicas, so no step of its canary has more new pods", it.Key, n))
	}
	p.warnAboutUntested(it, true)
	return c, nil
}

// evadesCanary reports whether a template would go untested only because the Deployment was
// deleted or scaled to zero since its canary began.
func (p *planner) evadesCanary(it *item) bool {
	last := p.release.Spec.Canary
	isOpen := last != nil && (last.Failure == "" || last.HasFailed(it.Key))
	if !isOpen || p.options.SkipCanaries || it.previous.IsZero() {
		return false
	}

	_, had := pods(it.previous)
	_, running := pods(it.live)
	_, wanted := pods(it.result)
	return had > 0 && running == 0 && wanted > 0 && canary.Identify(it.doc) != canary.Identify(it.previous)
}

func (p *planner) warnAboutRename(it *item) {
	for _, old := range p.items {
		if old.retires && old.LeftBy == "" && order.MaySucceed(p.buildChange(it), p.buildChange(old)) {
			p.warnings = append(p.warnings, fmt.Sprintf("%s has no canary, because it is new; if it succeeds %s, rename it and change its pods in separate applies", it.Key, old.Key))
			return
		}
	}
}

func (p *planner) explainSkippedCanary(ctx context.Context, it *item, held *canary.State) (string, error) {
	_, running := pods(it.live)
	_, wanted := pods(it.result)
	switch live, err := api.Decode[appsv1.Deployment](it.live); {
	case err != nil:
		return "", err
	case p.options.SkipCanaries:
		return "canaries are skipped", nil
	case it.Action == Replace:
		return "it is deleted and recreated", nil
	case it.Adopted || !canary.IsOwned(it.live):
		return "the release has yet to own its fields", nil
	case running == 0 || wanted == 0:
		return "it has no replicas", nil
	case p.repeatsRevision():
		return "this plan corrects drift", nil
	case live.Spec.Paused && held == nil: // else the pause fails the canary
		return "", errors.New("it is paused, so its canary cannot start; resume it with 'kubectl rollout resume'")
	}

	sets, err := canary.ListSets(ctx, p.client, it.live)
	planned := canary.FindSet(sets, it.result)
	if planned == nil {
		return "", err
	}

	// The pods of a canary become available if an edit ends its hold.
	isTested := held != nil && (held.Recover(sets).Tested == planned.Name || planned == canary.FindSet(sets, it.live))
	if it.endsCanary || planned.Status.AvailableReplicas > 0 && !isTested {
		return "it returns to the version that is serving", nil
	}
	return "", nil
}

// warnAboutUntested names the changes that reach a Deployment's pods, but not in a canary.
func (p *planner) warnAboutUntested(deployment *item, hasCanary bool) {
	spec, _ := pods(deployment.doc)
	if spec == nil {
		return
	}
	references := reference.List(deployment.doc, reference.Pod)
	for _, it := range p.items {
		isRead := it.Action == Update && (api.ConfigMap.Is(it.doc) || api.Secret.Is(it.doc)) &&
			slices.ContainsFunc(references, func(r reference.Reference) bool { return r.Target == it.Key })
		format := ""
		switch {
		case lower.IsBinding(cmp.Or(it.doc, it.live)): // the old login stays valid, and a new one has its own Secret
		case !hasCanary && isRead && !isLiveConfig(it.doc):
			format = "%s reaches %s without a canary; rename it with each change, as the library's config does"
		case !hasCanary, isRead && p.buildChange(it).OnlyAddsKeys(), it.mayWidenAccessOf(deployment.Key):
		case isRead && restartsForValues(deployment.doc) && readWave(it) < readWave(deployment): // the canary tests it
		case isRead && isLiveConfig(it.doc):
			format = "%s changes only after the canary of %s; apply the two changes one after the other"
		case isRead, it.Action == Update && givesAccessTo(it.doc, deployment.Key) && changesSpec(it.ObjectPlan):
			format = "%s changes only after the canary of %s; to test the change, give it a new name"
		case it.Action == Delete && givesAccessTo(it.live, deployment.Key):
			format = "%s is deleted only after the canary of %s, which still has that access"
		}
		if format != "" {
			p.warnings = append(p.warnings, fmt.Sprintf(format, it.Key, deployment.Key))
		}
	}
}

// listConsumers returns a Deployment and the workloads that declare one of its Services,
// in the documents or, as far as the user may read them, in the cluster.
func (p *planner) listConsumers(ctx context.Context, it *item) ([]object.Key, error) {
	given, err := p.kinds.place(ctx, p.given, p.options.Namespace, p.options.Target)
	if err != nil {
		return nil, err
	}
	objects := slices.Collect(documentsOf(given))
	if p.backend.servesWritKinds() {
		for _, scope := range []struct {
			kind      api.Kind
			namespace string
		}{{api.Service, it.Key.Namespace}, {api.DependencyKind, it.Key.Namespace}, {api.DependencyKind, ""}} {
			live, err := request.ListVisible(ctx, p.client, scope.kind, scope.namespace)
			if err != nil {
				return nil, err
			}
			objects = append(objects, live...)
		}
	}
	template, _ := api.PodTemplate(it.result)
	state, consumers := access.NewObjects(objects), map[object.Key]bool{}
	for _, o := range objects {
		if d := findDependency(o); d != nil && d.TargetService() != nil {
			s := access.Find[corev1.Service](state, access.FindDestination(state, d).Key)
			if s != nil && s.Namespace == it.Key.Namespace && len(s.Spec.Selector) > 0 && labels.SelectorFromSet(s.Spec.Selector).Matches(labels.Set(template.Labels)) {
				consumers[access.ConsumerKey(d)] = true
			}
		}
	}
	delete(consumers, it.Key)
	return append([]object.Key{it.Key}, slices.SortedFunc(maps.Keys(consumers), compareKeys)...), nil
}

// buildCanaryStage returns the stage that precedes the commit of members, and the items that it creates.
func (p *planner) buildCanaryStage(members []*item, due map[object.Key]Canary) (s Stage, created []*item) {
	s.Phase = PhaseCanary
	for _, it := range members {
		if c, ok := due[it.Key]; ok {
			s.Canaries = append(s.Canaries, c)
		}
	}
	var waiting []object.Key // workloads whose access changes with them
	for _, it := range p.items {
		_, isTested := due[it.Key]
		if spec, _ := pods(it.doc); spec != nil && !isTested && (it.Action != Create || !mayPrecedeCanary(it.Key)) {
			waiting = append(waiting, it.Key)
		}
	}
	for _, it := range members {
		if it.Action == Create && mayPrecedeCanary(it.Key) && !slices.ContainsFunc(waiting, func(w object.Key) bool { return givesAccessTo(it.doc, w) }) {
			s.Created, created = append(s.Created, it.Key), append(created, it)
		}
	}
	return s, created
}

// mayPrecedeCanary reports whether new pods may need a new object. Those that run once,
// route traffic or restrict others can wait.
func mayPrecedeCanary(k object.Key) bool {
	isWorkflow := hasKind(k, api.WorkflowKind) || hasKind(k, api.ConfigMap) && strings.HasPrefix(k.Name, api.WorkflowConfigMapPrefix)
	return !isWorkflow && k.Group != api.Job.Group && k.Group != api.Autoscaler.Group && k.Group != "admissionregistration.k8s.io" &&
		!slices.Contains([]string{"Pod", "Ingress", "PodDisruptionBudget", "ResourceQuota", "LimitRange", "Source"}, k.Kind)
}

// dryRunCanary validates what exists during a canary, on a cluster whose admission compares objects.
func (p *planner) dryRunCanary(ctx context.Context, items []*item) error {
	if !p.backend.isTransactional() {
		return nil
	}
	err := p.dryRunItems(ctx, items)
	if err == nil || errors.Is(err, errMoved) {
		return err
	}
	return append(diag.From(err), diag.Diagnostic{
		Code: codeCanary, Message: "the new objects are created before the canary, and are not valid without the other changes",
		Hint: "apply what they refer to first, or move it into an earlier wave with " + annotation.Wave,
	})
}

// Describe returns a one-line summary of the canary's steps and of the checks that run
// on target.
func (c Canary) Describe(target Target) string {
	checks := []string{"readiness", "restarts", "OOM kills"}
	if target.ServesWritKinds() {
		checks = append(checks, "refused connections")
	}
	for _, name := range slices.Sorted(maps.Keys(c.Checks)) {
		check := c.Checks[name]
		if check.Min != nil {
			name = fmt.Sprintf("%g <= %s", *check.Min, name)
		}
		if check.Max != nil {
			name = fmt.Sprintf("%s <= %g", name, *check.Max)
		}
		checks = append(checks, name)
	}
	var steps, workloads []string
	for _, n := range c.ListSteps() {
		steps = append(steps, fmt.Sprint(n))
	}
	for _, k := range c.Alerts {
		workloads = append(workloads, k.String())
	}
	if len(workloads) > 0 {
		checks = append(checks, "alerts of "+some(workloads))
	}
	if c.MetricsDeferred && !c.Scraped {
		checks = append(checks, "but not the metrics of the new pods")
	}
	duration, _ := c.ParseDurations()
	return fmt.Sprintf("%s: %s of the new pods for %s; checks %s", c.Key, strings.Join(steps, ", then "), canary.FormatDuration(duration), strings.Join(checks, ", "))
}
