package canary

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/podstate"
)

// queryTimeout bounds one reading of alerts and metrics, and nodeTimeout the answer of a node.
const queryTimeout, nodeTimeout = 15 * time.Second, 5 * time.Second

// Metrics reads metrics, alerts and logs. *client.Client implements it.
type Metrics interface {
	Logs(ctx context.Context, namespace, pod string, o client.LogOptions) (io.ReadCloser, error)
	QueryPrometheus(ctx context.Context, service, path string, query url.Values, data any) (warnings []string, err error)
	ListAlerts(ctx context.Context, namespace string) ([]api.Alert, error)
}

// Observer reads what the checks of one Deployment need.
type Observer struct {
	Client api.Client
	// Metrics may be nil. The checks then have no data.
	Metrics    Metrics
	Kubernetes bool
	// Prometheus is its Service or URL on Kubernetes.
	Prometheus string
	Checks     map[string]api.CanaryCheck
	// Alerts are the workloads whose alerts count.
	Alerts []object.Key
	// Rules are their declared alerts.
	Rules []Rule
	// Scraped says that the new pods must be scraped.
	Scraped bool
}

// Observation is one reading of a held Deployment.
type Observation struct {
	// Edit is the failure if the hold was edited. Nothing else is then read.
	Edit     Result
	Replicas int32
	// Set is the ReplicaSet of the Deployment's template, if it exists yet.
	Set *appsv1.ReplicaSet
	// Pods are those of Set that are not being deleted.
	Pods []*corev1.Pod
	// Refusals describe the connections that were refused to Pods, but not to the old ones.
	Refusals []string
	// Alerts have become active since the first of Pods was created, and EarlierAlerts before.
	Alerts, EarlierAlerts []api.Alert
	// Gap says why the absence of alerts proves nothing.
	Gap Gap
	// Values has the results of each check, without NaN.
	Values map[string][]float64
	// Unread says why alerts or metrics could not be read, or the pods' status may be stale.
	Unread error
}

// ListSets returns the ReplicaSets of a Deployment.
func ListSets(ctx context.Context, c api.Client, live object.Object) ([]*appsv1.ReplicaSet, error) {
	d, err := api.Decode[appsv1.Deployment](live)
	if err != nil {
		return nil, err
	}
	return listControlled[appsv1.ReplicaSet](ctx, c, api.ReplicaSet, d, d.Spec.Selector)
}

// ListPods returns the new pods of a held Deployment.
func ListPods(ctx context.Context, c api.Client, live object.Object) ([]*corev1.Pod, error) {
	sets, err := ListSets(ctx, c, live)
	held := ReadState(live)
	if err != nil || held == nil {
		return nil, err
	}

	tested := cmp.Or(findNamedSet(sets, held.Recover(sets).Tested), FindSet(sets, live))
	if tested == nil {
		return nil, nil
	}
	return listControlled[corev1.Pod](ctx, c, api.Pod, tested, tested.Spec.Selector)
}

func findNamedSet(sets []*appsv1.ReplicaSet, name string) *appsv1.ReplicaSet {
	for _, s := range sets {
		if s.Name == name {
			return s
		}
	}
	return nil
}

func listControlled[T appsv1.ReplicaSet | corev1.Pod](ctx context.Context, c api.Client, k api.Kind, owner metav1.Object, selector *metav1.LabelSelector) (items []*T, err error) {
	list, err := c.List(ctx, k, api.ListOptions{Namespace: owner.GetNamespace(), LabelSelector: metav1.FormatLabelSelector(selector)})
	if err != nil {
		return nil, fmt.Errorf("a canary needs to list %s: %w", k.Resource, err)
	}
	for _, o := range list.Items {
		if ref := o.Controller(); ref == nil || ref.UID != string(owner.GetUID()) || o.Meta().DeletionTimestamp != "" {
			continue
		}
		item, err := api.Decode[T](o)
		if err != nil {
			return nil, err
		}
		items = append(items, item)
	}
	return items, nil
}

// FindSet returns the ReplicaSet that has the template of a Deployment, or nil.
func FindSet(sets []*appsv1.ReplicaSet, deployment object.Object) *appsv1.ReplicaSet {
	d, err := api.Decode[appsv1.Deployment](deployment)
	for _, s := range sets {
		if err == nil && equality.Semantic.DeepEqual(stripHash(s.Spec.Template), stripHash(d.Spec.Template)) {
			return s
		}
	}
	return nil
}

// CompareTemplate returns the changes from the template of a ReplicaSet to that of a Deployment.
func CompareTemplate(set *appsv1.ReplicaSet, deployment object.Object) ([]diff.Change, error) {
	d, err := api.Decode[appsv1.Deployment](deployment)
	if err != nil {
		return nil, err
	}

	var trees [2]map[string]any
	for i, template := range []corev1.PodTemplateSpec{set.Spec.Template, d.Spec.Template} {
		o, err := api.Encode(api.Deployment, &appsv1.Deployment{Spec: appsv1.DeploymentSpec{Template: *stripHash(template)}})
		if err != nil {
			return nil, err
		}
		trees[i] = o.Tree()
	}
	return diff.Compare(api.Deployment, trees[0], trees[1]), nil
}

func stripHash(t corev1.PodTemplateSpec) *corev1.PodTemplateSpec {
	t.Labels = maps.Clone(t.Labels)
	delete(t.Labels, appsv1.DefaultDeploymentUniqueLabelKey)
	return &t
}

var errNoMetrics = errors.New("this client cannot read metrics")

// CheckMetrics returns an error if new pods would serve without being checked.
func (r Observer) CheckMetrics(ctx context.Context) error {
	if r.Metrics == nil {
		return errNoMetrics
	} else if len(r.Alerts)+len(r.Checks) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	_, err := r.listAlerts(ctx)
	return err
}

// Observe reads the new pods of a held Deployment, and what is known about them.
func (r Observer) Observe(ctx context.Context, live object.Object, s State) (o Observation, err error) {
	d, err := api.Decode[appsv1.Deployment](live)
	if err != nil {
		return o, err
	} else if o.Edit = findEdit(d, s); o.Edit.Failure != "" {
		return o, nil
	}
	sets, err := ListSets(ctx, r.Client, live)
	if o.Replicas, o.Set = *d.Spec.Replicas, FindSet(sets, live); err != nil || o.Set == nil {
		return o, err
	}
	if o.Pods, err = listControlled[corev1.Pod](ctx, r.Client, api.Pod, o.Set, o.Set.Spec.Selector); err != nil {
		return o, err
	}
	o.Pods = slices.DeleteFunc(o.Pods, func(p *corev1.Pod) bool { // an earlier attempt may have left them
		return s.Ready[p.Name] == 0 && podstate.Ended(p)
	})
	if len(o.Pods) == 0 {
		return o, nil
	}
	if !r.Kubernetes {
		if o.Refusals, err = r.listRefusals(ctx, o.Pods, s.Stable); err != nil {
			return o, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	if r.Metrics == nil {
		o.Unread = errNoMetrics
		return o, nil
	}
	var checksErr, rulesErr, alertsErr error
	o.Values, checksErr = r.queryChecks(ctx, d, o.Pods)
	o.Gap, rulesErr = r.findGap(ctx, d, o.Pods) // first, so that the alerts are no older than the evaluations
	o.Alerts, o.EarlierAlerts, alertsErr = r.listActiveAlerts(ctx, live.Key(), o.Pods)
	o.Unread = cmp.Or(r.pingNodes(ctx, o.Pods), checksErr, rulesErr, alertsErr)
	return o, nil
}

// pingNodes reads a byte of a log on each node, because the pods of a dead node keep their
// last status for a while. Unlike a Lease, a tenant may read that.
func (r Observer) pingNodes(ctx context.Context, pods []*corev1.Pod) error {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	ready, answered := listReady(pods), map[string]bool{}
	for _, p := range pods {
		if ready[p.Name] == 0 || answered[p.Spec.NodeName] {
			continue
		}
		log, err := r.Metrics.Logs(ctx, p.Namespace, p.Name, client.LogOptions{Container: p.Spec.Containers[0].Name, TailLines: new(int64(1)), LimitBytes: 1})
		if apierrors.IsForbidden(err) {
			return fmt.Errorf("a canary needs to read the logs of pods: %w", err)
		} else if err != nil {
			return fmt.Errorf("node %s does not answer for pod %s", p.Spec.NodeName, p.Name)
		}
		log.Close()
		answered[p.Spec.NodeName] = true
	}
	return nil
}

func (r Observer) listRefusals(ctx context.Context, pods []*corev1.Pod, stable string) ([]string, error) {
	const maxPrefix = 58 // of a generated name
	refused, known := map[string]string{}, map[string]bool{}
	for _, reason := range []string{api.ReasonUndeclared, api.ReasonClosed, api.ReasonDenied} {
		list, err := r.Client.List(ctx, api.EventKind, api.ListOptions{Namespace: pods[0].Namespace, FieldSelector: "reason=" + reason})
		if err != nil {
			return nil, fmt.Errorf("a canary needs to list events: %w", err)
		}
		for _, item := range list.Items {
			e, err := api.Decode[corev1.Event](item)
			if err != nil {
				return nil, err
			}
			if target := e.Annotations[api.AnnotationTo]; slices.ContainsFunc(pods, func(p *corev1.Pod) bool { return p.UID == e.InvolvedObject.UID }) {
				refused[target] = alerting.CleanText(e.Message)
			} else if strings.HasPrefix(e.InvolvedObject.Name, (stable + "-")[:min(len(stable)+1, maxPrefix)]) {
				known[target] = true
			}
		}
	}
	maps.DeleteFunc(refused, func(target, _ string) bool { return known[target] })
	return slices.Sorted(maps.Values(refused)), nil
}

func (r Observer) queryChecks(ctx context.Context, d *appsv1.Deployment, pods []*corev1.Pod) (map[string][]float64, error) {
	subject := alerting.Subject{Namespace: d.Namespace, Workload: api.WorkloadReference{Kind: api.Deployment.Kind, Name: d.Name}, Kubernetes: r.Kubernetes}
	var names []string
	for _, p := range pods {
		names = append(names, p.Name)
	}
	values := map[string][]float64{}
	for _, name := range slices.Sorted(maps.Keys(r.Checks)) {
		var samples model.Vector
		expr, err := subject.ScopeToPods(r.Checks[name].Expr, names)
		if err == nil {
			samples, err = r.query(ctx, expr, time.Time{})
		}
		if err != nil {
			return values, fmt.Errorf("check %s: query Prometheus: %w", name, err)
		}
		for _, sample := range samples {
			if v := float64(sample.Value); !math.IsNaN(v) {
				values[name] = append(values[name], v)
			}
		}
	}
	return values, nil
}

// query evaluates an expression at a time. Zero means now.
func (r Observer) query(ctx context.Context, expr string, at time.Time) (model.Vector, error) {
	form := url.Values{"query": {expr}}
	if !at.IsZero() {
		form.Set("time", at.Format(time.RFC3339Nano))
	}

	var data struct{ Result model.Vector }
	_, err := r.Metrics.QueryPrometheus(ctx, r.Prometheus, "query", form, &data)
	return data.Result, err
}

// listActiveAlerts divides the alerts that count by whether they are older than the pods.
func (r Observer) listActiveAlerts(ctx context.Context, tested object.Key, pods []*corev1.Pod) (recent, earlier []api.Alert, _ error) {
	if len(r.Alerts) == 0 {
		return nil, nil, nil
	}
	alerts, err := r.listAlerts(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("check alerts: %w", err)
	}

	first := slices.MinFunc(pods, compareCreation)
	for _, a := range alerts {
		switch {
		case !r.countsAlert(a, tested):
		case a.ActiveAt.Before(first.CreationTimestamp.Time):
			earlier = append(earlier, a)
		default:
			recent = append(recent, a)
		}
	}
	return recent, earlier, nil
}

func compareCreation(a, b *corev1.Pod) int {
	return a.CreationTimestamp.Compare(b.CreationTimestamp.Time)
}

func (r Observer) countsAlert(a api.Alert, tested object.Key) bool {
	kind, name, _ := strings.Cut(a.Workload, "/")
	workload := api.WorkloadReference{Kind: kind, Name: name}.Key(a.Namespace)
	if !slices.Contains(r.Alerts, workload) || a.Severity == alerting.Info || a.State == api.AlertResolved {
		return false
	}

	// The health checks cannot tell new pods from old ones, and one reports the hold itself.
	if alerting.IsOfCheck(a) {
		return false
	}

	isDeclared := false
	for _, rule := range r.Rules {
		isItsFailure := a.Name == alerting.AlertRuleFailed && a.Labels[alerting.LabelRule] == rule.Name
		if rule.Workload == workload && (rule.Name == a.Name || isItsFailure) {
			if !rule.Superseded {
				return true
			}
			isDeclared = true
		}
	}
	if isDeclared {
		return false
	}

	// The old pods may have no metrics yet, and findGap covers the new ones.
	return a.Name != alerting.AlertScrapeFailed || workload != tested
}

func (r Observer) listAlerts(ctx context.Context) (alerts []api.Alert, err error) {
	if !r.Kubernetes {
		return r.Metrics.ListAlerts(ctx, "")
	}
	var data struct{ Alerts []api.Alert }
	_, err = r.Metrics.QueryPrometheus(ctx, r.Prometheus, "alerts", nil, &data)
	for _, a := range data.Alerts {
		l := a.Labels
		a.Name, a.Namespace, a.Severity = l[alerting.LabelAlert], l[alerting.LabelNamespace], l[alerting.LabelSeverity]
		a.Workload = l[alerting.LabelWorkloadKind] + "/" + l[alerting.LabelWorkload]
		alerts = append(alerts, a)
	}
	return alerts, err
}
