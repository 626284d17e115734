package dependency

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// A container reads its variables once. So each pod's condition api.ConditionGranted
// records a digest of those that were current when it was allowed to start, and a
// workload whose pods have another digest is restarted.

// variables is the state of a consumer's environment variables.
type variables struct {
	// digest stands for their current values. It is empty if there are none.
	digest string
	// isIncomplete says that some cannot be resolved now.
	isIncomplete bool
	// stale are the live pods that may have other values.
	stale []*corev1.Pod
	// restarting counts those that a restart by this controller replaces.
	restarting int
	// isRotating says that a new login is on its way to them.
	isRotating bool
	// learnedAt is when the providers know the active logins, if that lies ahead.
	learnedAt time.Time
}

// describeRestart says why the consumer's pods are yet to be replaced, or returns "".
func (s variables) describeRestart(consumer string) string {
	switch {
	case s.restarting > 0 && s.learnedAt.IsZero():
		return fmt.Sprintf("pods of %s with old variables: %d", consumer, s.restarting)
	case s.isRotating, s.restarting > 0:
		return consumer + " restarts when its provider has learnt the new credentials"
	}
	return ""
}

// resolveVariables digests a consumer's variables, and makes the edges whose bindings
// cannot be resolved hold back its pods.
func resolveVariables(v *view, u unit, p access.Policy, pods []object.Object, now time.Time) (state variables) {
	values := map[string]string{}
	for _, d := range access.ListDependenciesOf(v, u.namespace, u.WorkloadReference) {
		if !d.Spec.HasVariables() && d.Spec.Binding == nil {
			continue
		}

		resolved, problem := access.ResolveBinding(v, d, identifyLogin)
		if problem != "" {
			state.isIncomplete = true
			holdEdge(p, d, problem)
		}

		state.isRotating = state.isRotating || d.Spec.HasVariables() && isRotating(v, d)
		if at := findLearnedTime(v, d); d.Spec.HasVariables() && at.After(now) && at.After(state.learnedAt) {
			state.learnedAt = at
		}
		for name, value := range resolved.Variables {
			values[name] = value + findSalt(v, d)
		}
	}
	if len(values) > 0 {
		state.digest = fmt.Sprintf("variables %.6x", sha256.Sum256(fmt.Appendf(nil, "%q", values))) // fmt sorts maps
	}

	for _, o := range pods {
		pod, err := api.Decode[corev1.Pod](o)
		if err == nil && access.Live(pod) && granted(pod) && readDigest(pod) != state.digest {
			state.stale = append(state.stale, pod)
		}
	}

	if slices.ContainsFunc(state.stale, podstate.IsReady) {
		awaitInstances(p)
	}
	return state
}

// awaitInstances makes new pods wait for the instances that their variables name. Otherwise they
// would replace serving pods before a new instance answers.
func awaitInstances(p access.Policy) {
	for i, e := range p.Edges {
		if e.Dependency.IsZero() {
			continue
		}
		if d, err := api.Decode[api.Dependency](e.Dependency); err == nil && d.Spec.HasVariables() && d.Spec.Target.Provisions() {
			p.Edges[i].Start = "ready"
		}
	}
}

// isRotating reports whether a rotation is requested, and its login is not active yet.
func isRotating(v *view, d *api.Dependency) bool {
	b := access.FindBinding(v, d)
	if b == nil || len(b.Spec.Credentials) == 0 {
		return false
	}

	request := d.Annotations[api.AnnotationRotate]
	newest := b.Spec.Credentials[len(b.Spec.Credentials)-1].Generation
	return request != "" && request != b.Spec.Rotation || b.Spec.Active < newest
}

// findLearnedTime returns when a provider knows a login that became active at once, as
// after a leak. For any other it returns the zero time.
func findLearnedTime(v *view, d *api.Dependency) time.Time {
	b := access.FindBinding(v, d)
	if b == nil || len(b.Spec.Credentials) != 1 || !strings.HasSuffix(b.Spec.Rotation, api.RotateNow) {
		return time.Time{}
	}
	return b.Spec.Credentials[0].ActiveFrom.Add(activationDelay)
}

// identifyLogin stands in for a login, which only the registry can derive.
func identifyLogin(b *api.Binding, generation int32) (username, password string) {
	id := fmt.Sprint(b.UID, "/", generation)
	return id, id
}

// findSalt returns what keeps readers of pods from testing guesses of a Secret's content.
func findSalt(v *view, d *api.Dependency) string {
	if d.Spec.Binding == nil {
		return ""
	}
	if secret, ok := v.Get(api.Secret.Key(d.Namespace, d.Spec.Binding.Secret)); ok {
		return secret.Meta().UID
	}
	return ""
}

// holdEdge makes new pods wait for a Dependency's binding. Another reason to wait comes first.
func holdEdge(p access.Policy, d *api.Dependency, problem string) {
	i := slices.IndexFunc(p.Edges, func(e access.Edge) bool { return e.Spec.DependencyUID == string(d.UID) })
	if i < 0 {
		return
	}

	e := &p.Edges[i]
	isExplained := e.Unbound || e.Phase != access.Ready && e.Reason != access.ReasonNoEndpoints
	e.Unbound = true
	if !isExplained {
		e.Phase = access.Pending
		e.Reason = access.ReasonNotBound
		e.Message = problem
	}
}

func readDigest(pod *corev1.Pod) string {
	for _, c := range pod.Status.Conditions {
		if c.Type == api.ConditionGranted {
			return c.Message
		}
	}
	return ""
}

// planRestart returns the write that replaces a consumer's stale pods, unless a rollout
// that is under way does. It sets state.restarting.
func planRestart(v *view, u unit, state *variables, now time.Time) ([]api.Operation, error) {
	if len(state.stale) == 0 || state.isIncomplete {
		return nil, nil
	}
	workload, ok := findRestartable(v, u)
	if !ok {
		return nil, nil
	}

	selector, err := metav1.LabelSelectorAsSelector(api.WorkloadSelector(workload))
	if err != nil {
		return nil, err
	}

	template, _ := api.PodTemplate(workload)
	isDue := false
	for _, pod := range state.stale {
		isFromTemplate := func(annotation string) bool { return pod.Annotations[annotation] == template.Annotations[annotation] }
		isReplaceable := selector.Matches(labels.Set(pod.Labels)) // an apply removes the pods of an earlier selector
		if pod.DeletionTimestamp == nil && isReplaceable && !isOfJob(pod) && isFromTemplate(api.AnnotationVariables) {
			state.restarting++
			isDue = isDue || isFromTemplate(api.AnnotationRestarted)
		}
	}
	if !isDue || !state.learnedAt.IsZero() {
		return nil, nil
	}

	annotations := map[string]any{api.AnnotationRestarted: now.UTC().Format(time.RFC3339) + " " + state.digest}
	patch, err := object.FromTree(map[string]any{
		"apiVersion": workload.APIVersion(), "kind": workload.Kind(),
		"metadata": map[string]any{"namespace": workload.Namespace(), "name": workload.Name()},
		"spec":     map[string]any{"template": map[string]any{"metadata": map[string]any{"annotations": annotations}}},
	})
	return []api.Operation{{Action: api.ActionApply, Object: patch, UID: workload.Meta().UID, FieldManager: api.ManagerBindings, Force: true}}, err
}

// isOfJob reports whether a pod belongs to a Job, such as a one-off task of its workload.
func isOfJob(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(pod)
	return owner != nil && owner.Kind == api.Job.Kind
}

// findRestartable returns a unit's workload, if a change of its template replaces its pods.
func findRestartable(v *view, u unit) (object.Object, bool) {
	switch u.Kind {
	case api.Deployment.Kind:
		return v.Get(api.Deployment.Key(u.namespace, u.Name))
	case api.StatefulSet.Kind:
		k := api.StatefulSet.Key(u.namespace, u.Name)
		if set := access.Find[appsv1.StatefulSet](v, k); set != nil && isRolledWhole(set.Spec.UpdateStrategy) {
			return v.Get(k)
		}
	case api.DaemonSet.Kind:
		k := api.DaemonSet.Key(u.namespace, u.Name)
		if set := access.Find[appsv1.DaemonSet](v, k); set != nil && set.Spec.UpdateStrategy.Type != appsv1.OnDeleteDaemonSetStrategyType {
			return v.Get(k)
		}
	}
	return object.Object{}, false
}

func isRolledWhole(s appsv1.StatefulSetUpdateStrategy) bool {
	isPartitioned := s.RollingUpdate != nil && s.RollingUpdate.Partition != nil && *s.RollingUpdate.Partition > 0
	return s.Type != appsv1.OnDeleteStatefulSetStrategyType && !isPartitioned
}
