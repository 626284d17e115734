package wait

import (
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render/annotation"
)

// evaluator turns what was read into statuses.
type evaluator struct {
	goal Goal
	// reader reads what an Ingress depends on.
	reader api.Client
	// started has, by the local clock, when each run of a container began.
	started map[containerRun]time.Time
	// hiddenPods has the namespaces whose pods may not be listed.
	hiddenPods map[string]bool
	recheck    time.Time
}

func newEvaluator(goal Goal, c api.Client) evaluator {
	return evaluator{goal: goal, reader: c, started: map[containerRun]time.Time{}, hiddenPods: map[string]bool{}}
}

// evaluateGone returns the status of an object that must be gone. o is zero if it is.
func (e *evaluator) evaluateGone(o object.Object) converge.Status {
	if o.IsZero() {
		return converge.Status{State: converge.Done, Message: "gone"}
	}

	uid := e.goal.GoneUIDs[o.Key()]
	isRecreated := uid != "" && uid != o.Meta().UID && o.Meta().DeletionTimestamp == ""
	if isRecreated {
		return converge.Status{State: converge.Done, Reason: "Recreated", Message: "deleted, and then recreated outside this release"}
	}
	return converge.Status{State: converge.Moving, Reason: ReasonDeleting, Message: converge.DescribeDeletion(o)}
}

// evaluate returns the status of an object that must be ready. o is zero if it is missing.
func (e *evaluator) evaluate(ctx context.Context, k object.Key, o object.Object, view converge.View) (converge.Status, error) {
	if o.IsZero() && slices.Contains(e.goal.Expiring, k) {
		return converge.Status{State: converge.Failed, Reason: ReasonVanished, Message: "it was removed before its result was read; the next apply runs it again"}, nil
	}
	if o.IsZero() {
		return converge.Status{State: converge.Moving, Reason: "NotFound", Message: "does not exist"}, nil
	}
	if annotation.SkipsWait(o) {
		return converge.Unverified("it has " + api.AnnotationWait + `: "false"`), nil
	}

	if m := e.findMissingApproval(o); m != nil {
		message := fmt.Sprintf("%s waits for approval; run '%s'", m.Consumer, m.FormatCommand())
		return converge.Status{State: converge.Stuck, Reason: "NotApproved", Message: message}, nil
	}

	s := converge.Of(o, view)
	switch {
	case s.State != converge.Done:
		return s, nil
	case s.Reason == converge.ReasonNoStatus:
		kind, _, err := e.goal.FindKind(ctx, k)
		return evaluateMissingStatus(kind), err
	case api.Ingress.Is(o):
		return e.evaluateIngress(ctx, o, s)
	case e.goal.NeedsCurrentInstances && s.Reason == api.ConditionOutdated && o.Group() == api.Group:
		s.State = converge.Stuck
		return s, nil
	}
	return e.evaluateSettling(o, view, s), nil
}

// findMissingApproval returns an approval of the goal that o has yet to give, or nil. A
// consumer without a UID is the release's own, and its Dependency waits instead.
func (e *evaluator) findMissingApproval(o object.Object) *api.MissingApproval {
	for _, m := range e.goal.Approvals {
		if m.Offer != o.Key() || m.ConsumerUID == "" {
			continue
		}
		if offer, err := api.Decode[api.Offer](o); err != nil || !offer.Approves(m.ConsumerUID) {
			return &m
		}
	}
	return nil
}

// recheckAt notes a time at which a status changes by itself.
func (e *evaluator) recheckAt(t time.Time) {
	if e.recheck.IsZero() || t.Before(e.recheck) {
		e.recheck = t
	}
}

func evaluateMissingStatus(kind api.Kind) converge.Status {
	if !reportsReadiness(kind) {
		return converge.Unverified("its kind reports no readiness")
	}
	return converge.Status{
		State: converge.Moving, Reason: converge.ReasonNoStatus,
		Message: "its controller has reported no status; if it never does, annotate it with " + api.AnnotationWait + `: "false"`,
	}
}

// silentKinds declare a status that their controllers do not write by default. A group
// without kinds stands for all of its kinds.
var silentKinds = map[string][]string{
	"monitoring.coreos.com": {"PodMonitor", "ServiceMonitor", "PrometheusRule", "Probe", "ScrapeConfig", "AlertmanagerConfig"},
	"cilium.io":             {"CiliumNetworkPolicy", "CiliumClusterwideNetworkPolicy"},
	"networking.istio.io":   nil,
	"security.istio.io":     nil,
	"telemetry.istio.io":    nil,
	"extensions.istio.io":   nil,
}

// reportsReadiness reports whether objects of a kind are expected to get a status.
func reportsReadiness(kind api.Kind) bool {
	if kinds, isListed := silentKinds[kind.Group]; isListed && (kinds == nil || slices.Contains(kinds, kind.Kind)) {
		return false
	}
	if kind.Schema == nil { // the user may not read its CRD
		return kind.Status
	}

	declares := func(path ...string) bool {
		_, found, _ := unstructured.NestedFieldNoCopy(kind.Schema(), path...)
		return found
	}
	const anyFields = "x-kubernetes-preserve-unknown-fields"
	if !declares("properties", "status") {
		return kind.Status && declares(anyFields)
	}
	return declares("properties", "status", "properties", "conditions") ||
		declares("properties", "status", "properties", "observedGeneration") ||
		kind.Status && declares("properties", "status", anyFields)
}

// evaluateSpread holds back a granted Dependency until its nodes have applied it, or
// the wait for them is over.
func evaluateSpread(o object.Object, granted converge.Status, isOver bool) converge.Status {
	d, err := api.Decode[api.Dependency](o)
	if err != nil {
		return granted
	}
	nodes := d.Status.Nodes
	if nodes.Applied >= nodes.Total {
		return granted
	}
	count := fmt.Sprintf("%d of %d nodes", nodes.Applied, nodes.Total)
	if isOver {
		return converge.Status{State: converge.Done, Reason: ReasonNodesBehind, Message: granted.Message + ", but in force on only " + count}
	}
	return converge.Status{State: converge.Moving, Reason: ReasonNodesBehind, Message: "in force on " + count}
}
