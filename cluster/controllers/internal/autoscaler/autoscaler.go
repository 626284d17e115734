// Package autoscaler gives workloads as many replicas as their
// HorizontalPodAutoscaler works out from what their pods use.
//
// Every period it asks what the pods of one workload use and looks at how far that
// is from the target. Of several metrics the one that asks for most counts, and
// nothing shrinks while one is unknown. The answer is a function of the workload,
// its pods, what they use and what was proposed lately; see propose and pace.
package autoscaler

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"sync"
	"time"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metricsv1beta1 "k8s.io/metrics/pkg/apis/metrics/v1beta1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

const (
	component = "horizontal-pod-autoscaler"
	// period is how often each workload is looked at.
	period = 15 * time.Second
)

// Usage tells what the selected pods use.
type Usage func(ctx context.Context, o api.ListOptions) ([]metricsv1beta1.PodMetrics, error)

type reconciler struct {
	controller.Env
	usage Usage
	mu    sync.Mutex
	pasts map[object.Key]*past // guarded by mu; one is used by one worker at a time
}

// New makes the controller.
func New(env controller.Env, usage Usage) (*controller.Controller, error) {
	env = env.WithDefaults()
	return controller.New(controller.Options{
		Name: component, Env: env, Workers: 4, Reconciler: &reconciler{Env: env, usage: usage, pasts: map[object.Key]*past{}},
		Watches: []controller.Watch{{Kind: api.Autoscaler, Map: asked}},
	})
}

// asked passes over the changes that are the controller's own.
func asked(_ context.Context, c controller.Change) []object.Key {
	if !c.Old.IsZero() && !c.New.IsZero() && c.Old.Meta().Generation == c.New.Meta().Generation {
		return nil
	}
	return []object.Key{c.Object().Key()}
}

// Reconcile looks at one workload.
func (r *reconciler) Reconcile(ctx context.Context, k object.Key) (controller.Result, error) {
	o, err := r.Client.Get(ctx, k)
	if apierrors.IsNotFound(err) {
		r.mu.Lock()
		delete(r.pasts, k)
		r.mu.Unlock()
		return controller.Result{}, nil
	}
	if err != nil {
		return controller.Result{}, err
	}
	a, err := api.Decode[autoscalingv2.HorizontalPodAutoscaler](o)
	if err != nil {
		return controller.Result{}, err
	}
	r.mu.Lock()
	p := r.pasts[k]
	if p == nil {
		p = &past{}
		r.pasts[k] = p
	}
	r.mu.Unlock()
	s := &step{Env: r.Env, usage: r.usage, object: o, spec: &a.Spec, past: p, now: r.Now(), status: *a.Status.DeepCopy()}
	s.status.ObservedGeneration = &a.Generation
	if err := s.take(ctx); err != nil {
		return controller.Result{}, err
	}
	op, changed, err := controller.StatusOperation(o, s.status)
	if err == nil && changed {
		_, err = r.Client.Transact(ctx, api.Transaction{Operations: []api.Operation{op}})
	}
	return controller.Result{RequeueAfter: period}, err
}

// step is one look at a workload, and what comes of it.
type step struct {
	controller.Env
	usage  Usage
	object object.Object
	spec   *autoscalingv2.HorizontalPodAutoscalerSpec
	past   *past
	now    time.Time
	status autoscalingv2.HorizontalPodAutoscalerStatus
}

func (s *step) set(kind autoscalingv2.HorizontalPodAutoscalerConditionType, ok bool, reason, format string, args ...any) {
	c := autoscalingv2.HorizontalPodAutoscalerCondition{Type: kind, Status: corev1.ConditionFalse, Reason: reason, Message: fmt.Sprintf(format, args...), LastTransitionTime: metav1.NewTime(s.now.UTC().Truncate(time.Second))}
	if ok {
		c.Status = corev1.ConditionTrue
	}
	for i, was := range s.status.Conditions {
		if was.Type == kind {
			if was.Status == c.Status {
				c.LastTransitionTime = was.LastTransitionTime
			}
			s.status.Conditions[i] = c
			return
		}
	}
	s.status.Conditions = append(s.status.Conditions, c)
}

// target is the workload as far as it matters here.
type target struct {
	Spec struct {
		Replicas *int32          `json:"replicas"`
		Selector json.RawMessage `json:"selector"`
	} `json:"spec"`
	selector string
}

func targetOf(o object.Object) (*target, error) {
	t := &target{}
	if err := json.Unmarshal(o.JSON(), t); err != nil {
		return nil, fmt.Errorf("read the scale of %s: %w", o.Key(), err)
	}
	// A ReplicationController's selector is just labels.
	var s metav1.LabelSelector
	if o.Kind() == "ReplicationController" {
		_ = json.Unmarshal(t.Spec.Selector, &s.MatchLabels) // it was validated, as the others were
	} else {
		_ = json.Unmarshal(t.Spec.Selector, &s)
	}
	if len(s.MatchLabels)+len(s.MatchExpressions) == 0 {
		return nil, fmt.Errorf("%s has no label selector", o.Key())
	}
	t.selector = metav1.FormatLabelSelector(&s)
	return t, nil
}

// take looks, and scales when that is called for.
func (s *step) take(ctx context.Context) error {
	ref := s.spec.ScaleTargetRef
	k, ok := api.Lookup(controller.GroupOf(ref.APIVersion), ref.Kind)
	if !ok {
		return fmt.Errorf("kind %s of %s is not served", ref.Kind, ref.APIVersion)
	}
	o, err := s.Client.Get(ctx, k.Key(s.object.Namespace(), ref.Name))
	if apierrors.IsNotFound(err) {
		s.set(autoscalingv2.AbleToScale, false, "FailedGetScale", "the HPA controller was unable to get the target's current scale: %v", err)
		return nil
	}
	if err != nil {
		return err
	}
	t, err := targetOf(o)
	if err != nil {
		return err
	}
	current := int32(1)
	if t.Spec.Replicas != nil {
		current = *t.Spec.Replicas
	}
	s.set(autoscalingv2.AbleToScale, true, "SucceededGetScale", "the HPA controller was able to get the target's current scale")
	s.status.CurrentReplicas, s.status.DesiredReplicas = current, current
	if current == 0 {
		s.set(autoscalingv2.ScalingActive, false, "ScalingDisabled", "scaling is disabled since the replica count of the target is zero")
		return nil
	}
	want, reason := s.measure(ctx, t, current)
	s.past.propose(s.now, current, want)
	want = s.bound(pace(s.spec.Behavior, s.past, s.now, current))
	if want == current {
		return nil
	}
	return s.scale(ctx, k, o, current, want, reason)
}

// measure returns the largest proposal of the metrics, and why. What is known may
// ask for more; for less all must be known.
func (s *step) measure(ctx context.Context, t *target, current int32) (want int32, reason string) {
	reason, s.status.CurrentMetrics = "All metrics below target", nil
	pods, err := s.pods(ctx, t)
	for _, m := range s.spec.Metrics {
		if err != nil {
			break
		}
		var p proposal
		if p, err = propose(m, pods, current); err != nil {
			break
		}
		s.status.CurrentMetrics = append(s.status.CurrentMetrics, p.status)
		if p.replicas > want {
			if want = p.replicas; want > current {
				reason = p.name + " resource above target"
			}
		}
	}
	if err != nil {
		s.set(autoscalingv2.ScalingActive, false, "FailedGetResourceMetric", "the HPA was unable to compute the replica count: %v", err)
		return max(want, current), reason
	}
	s.set(autoscalingv2.ScalingActive, true, "ValidMetricFound", "the HPA was able to successfully calculate a replica count from %d metrics", len(s.spec.Metrics))
	return want, reason
}

func (s *step) pods(ctx context.Context, t *target) ([]sample, error) {
	o := api.ListOptions{Namespace: s.object.Namespace(), LabelSelector: t.selector}
	usage, err := s.usage(ctx, o)
	if err != nil {
		return nil, err
	}
	byName := map[string]map[string]corev1.ResourceList{}
	for _, u := range usage {
		byName[u.Name] = map[string]corev1.ResourceList{}
		for _, c := range u.Containers {
			byName[u.Name][c.Name] = c.Usage
		}
	}
	list, err := s.Client.List(ctx, api.Pod, o)
	if err != nil {
		return nil, err
	}
	var out []sample
	for _, item := range list.Items {
		p, err := api.Decode[corev1.Pod](item)
		if err != nil {
			return nil, err
		}
		if p.DeletionTimestamp == nil && !podstate.Ended(p) {
			out = append(out, sample{p, byName[p.Name]})
		}
	}
	return out, nil
}

// bound keeps a number within the limits of the spec.
func (s *step) bound(n int32) int32 {
	low := int32(1)
	if s.spec.MinReplicas != nil {
		low = *s.spec.MinReplicas
	}
	switch {
	case n < low:
		s.set(autoscalingv2.ScalingLimited, true, "TooFewReplicas", "the desired replica count is less than the minimum replica count")
		return low
	case n > s.spec.MaxReplicas:
		s.set(autoscalingv2.ScalingLimited, true, "TooManyReplicas", "the desired replica count is more than the maximum replica count")
		return s.spec.MaxReplicas
	}
	s.set(autoscalingv2.ScalingLimited, false, "DesiredWithinRange", "the desired count is within the acceptable range")
	return n
}

// scale writes the new number, unless the workload has changed meanwhile.
func (s *step) scale(ctx context.Context, k api.Kind, o object.Object, current, want int32, reason string) error {
	tree := o.Tree()
	spec, ok := tree["spec"].(map[string]any)
	if !ok {
		return fmt.Errorf("%s has no spec", o.Key())
	}
	spec["replicas"] = json.Number(strconv.Itoa(int(want)))
	next, err := object.FromTree(tree)
	if err != nil {
		return err
	}
	if _, err := s.Client.Update(ctx, next); err != nil {
		return fmt.Errorf("scale %s: %w", o.Key(), err)
	}
	s.past.changes = append(s.past.changes, moment{s.now, want - current})
	at := metav1.NewTime(s.now.UTC().Truncate(time.Second))
	s.status.DesiredReplicas, s.status.LastScaleTime = want, &at
	s.set(autoscalingv2.AbleToScale, true, "SucceededRescale", "the HPA controller was able to update the target scale to %d", want)
	s.Record(ctx, component, s.object, corev1.EventTypeNormal, "SuccessfulRescale", fmt.Sprintf("New size: %d; reason: %s", want, reason))
	return nil
}
