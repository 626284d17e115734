package lower

import (
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// Policies select pods by the labels that they have, because a new label restarts them. A workload
// gets Writ's labels only if nothing else identifies its pods, and then keeps them.

// These labels identify the pods of a workload. Generated policies have labelRelease too.
const (
	labelRelease  = "writ.dev/release"
	labelWorkload = access.LabelWorkload
	labelKind     = "writ.dev/workload-kind"
)

var identityLabels = []string{labelRelease, labelWorkload, labelKind}

func selectWorkload(kind, name string) labels.Set {
	return labels.Set{labelKind: kind, labelWorkload: shorten(name)}
}

func (c *compiler) selectRelease() labels.Set { return labels.Set{labelRelease: shorten(c.Release)} }

// FindRelease returns the release that the pods of a workload are labeled with, or "".
func FindRelease(workload object.Object) string {
	return listPodLabels(workload)[labelRelease]
}

// listPodLabels takes any object, or the zero Object.
func listPodLabels(workload object.Object) labels.Set {
	if workload.IsZero() {
		return nil
	}

	template, _ := api.PodTemplate(workload)
	if template == nil {
		return nil
	}
	return api.ListPodLabels(workload.Key(), template.Labels)
}

// SelectOwnPods returns a selector for the pods of a workload, which may match other pods too.
func SelectOwnPods(workload object.Object) metav1.LabelSelector {
	pods := listPodLabels(workload)
	if api.Job.Is(workload) && !(reference.Node{Value: workload.Tree()}).IsTrue("spec.manualSelector") {
		return selectLabels(labels.Set{batchv1.JobNameLabel: workload.Name()})
	}

	if own := api.WorkloadSelector(workload); own != nil && len(own.MatchLabels)+len(own.MatchExpressions) > 0 {
		selector := *own.DeepCopy()
		delete(selector.MatchLabels, appsv1.DefaultDeploymentUniqueLabelKey) // a ReplicaSet stands for its Deployment

		// Charts often give a Job the labels of their server.
		if !api.Job.Is(workload) {
			isNoJob := metav1.LabelSelectorRequirement{Key: batchv1.JobNameLabel, Operator: metav1.LabelSelectorOpDoesNotExist}
			selector.MatchExpressions = append(selector.MatchExpressions, isNoJob)
		}
		return selector
	}
	if pods.Has(labelWorkload) {
		return selectLabels(selectWorkload(workload.Kind(), workload.Name()))
	}
	return selectLabels(pods)
}

func selectLabels(set labels.Set) metav1.LabelSelector { return metav1.LabelSelector{MatchLabels: set} }

// addLabels returns a selector that also requires some labels.
func addLabels(selector metav1.LabelSelector, set labels.Set) metav1.LabelSelector {
	selector.MatchLabels = labels.Merge(selector.MatchLabels, set)
	return selector
}

func matches(selector metav1.LabelSelector, pods labels.Set) bool {
	parsed, err := metav1.LabelSelectorAsSelector(&selector)
	return err == nil && parsed.Matches(pods)
}

// Selects reports whether a generated policy applies to a pod, or to the pods of a workload.
func Selects(policy, workload object.Object) bool {
	pods := listPodLabels(workload)
	if pods == nil || workload.Namespace() != policy.Namespace() {
		return false
	}

	if CiliumPolicyKind.Is(policy) {
		p, err := api.Decode[ciliumPolicy](policy)
		return err == nil && matches(p.Spec.EndpointSelector, pods)
	}
	p, err := api.Decode[networkingv1.NetworkPolicy](policy)
	return err == nil && matches(p.Spec.PodSelector, pods)
}

// readPrevious returns a workload as it runs or was last applied, or the zero Object.
func (c *compiler) readPrevious(k object.Key) object.Object {
	if c.GetPrevious == nil {
		return object.Object{}
	}

	o, err := c.GetPrevious(k)
	if err != nil {
		c.reject(k, "", "%v", err)
	}
	return o
}

// setPodLabels does not update the index.
func (x *workloadIndex) setPodLabels(k object.Key, added labels.Set) {
	_, path := api.PodTemplate(x.documents[x.index[k]].Object)
	x.edit(k, func(tree map[string]any) {
		for name, value := range added {
			descend(tree, path+".metadata.labels")[name] = value
		}
	})
}

// identify gives the pods of a workload Writ's labels, unless they have them. It does not update the index.
func (x *workloadIndex) identify(w workload) {
	if !w.labels.Has(labelWorkload) {
		x.setPodLabels(w.key, labels.Merge(x.selectRelease(), selectWorkload(w.key.Kind, w.key.Name)))
	}
}

// keepIdentities gives each workload the labels that it runs with. For Jobs, see Withhold.
func (x *workloadIndex) keepIdentities() {
	for _, d := range x.documents {
		k := d.Object.Key()
		if _, hasPods := reference.FindPodTemplate(k); !hasPods {
			continue
		}

		if own := listPodLabels(d.Object); !x.IsCompiled && slices.ContainsFunc(identityLabels, own.Has) {
			if labels.Conflicts(own, selectWorkload(k.Kind, k.Name)) {
				x.reject(k, "remove them from the pod's labels", "the labels %s are reserved", strings.Join(identityLabels, ", "))
			}
		} else if previous := x.readPrevious(k); FindRelease(previous) != "" && !api.Job.Is(d.Object) {
			x.setPodLabels(k, keepIdentity(listPodLabels(previous)))
		}
	}
	x.indexWorkloads()
}

// keepIdentity returns only the labels that Writ adds.
func keepIdentity(pods labels.Set) labels.Set {
	identity := maps.Clone(pods)
	maps.DeleteFunc(identity, func(name, _ string) bool { return !slices.Contains(identityLabels, name) })
	return identity
}

// identifyAmbiguous labels the workloads whose pods cannot be told from others. The labels of a
// CronJob or a Pod are no selector, so the pods of other tools may have them too.
func (x *workloadIndex) identifyAmbiguous() {
	twins := map[string][]workload{}
	for _, w := range x.list() {
		if w.key.Kind == api.CronJob.Kind || w.key.Kind == api.Pod.Kind {
			x.identify(w)
			continue
		}

		id := w.key.Namespace + " " + w.labels.String()
		twins[id] = append(twins[id], w)
	}

	for _, group := range twins {
		if len(group) == 1 {
			continue
		}

		running := slices.IndexFunc(group, func(w workload) bool { return !x.readPrevious(w.key).IsZero() })
		for i, w := range group {
			if i != running {
				x.identify(w)
			}
		}
	}
	x.indexWorkloads()
}

// excludeOthers narrows the selector of w until it matches no other workload of the release.
func (x *workloadIndex) excludeOthers(w workload) metav1.LabelSelector {
	selector := *w.selector.DeepCopy()
	for _, other := range x.listCandidates(w.key.Namespace, w.selector.MatchLabels) {
		if other.key == w.key || !matches(selector, other.labels) {
			continue
		}

		if name := other.findDistinction(w); name != "" {
			exclusion := metav1.LabelSelectorRequirement{Key: name, Operator: metav1.LabelSelectorOpNotIn, Values: []string{other.labels[name]}}
			selector.MatchExpressions = append(selector.MatchExpressions, exclusion)
		} else if name := w.findDistinction(other); name != "" {
			selector = addLabels(selector, labels.Set{name: w.labels[name]})
		}
	}
	return selector
}

// findDistinction returns a label that the pods of w have and those of other lack, or "". It
// prefers the labels of a selector, which do not change with a version.
func (w workload) findDistinction(other workload) string {
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(w.selector.MatchLabels)), slices.Sorted(maps.Keys(w.labels))) {
		if value, exists := other.labels[name]; !exists || value != w.labels[name] {
			return name
		}
	}
	return ""
}

// identifyConsumers labels the workloads that the Offers of other releases must recognize.
func (x *workloadIndex) identifyConsumers(services *serviceLoader) {
	for _, d := range access.ListDependencies(x.state, "") {
		w, isOwn := x.byKey[access.ConsumerKey(d)]
		service := access.FindDestination(x.state, d).Key
		if !isOwn || w.labels.Has(labelWorkload) || !services.mayHaveOffer(d, service) {
			continue
		}

		if w.key.Kind == api.Job.Kind || x.readPrevious(w.key).IsZero() || !x.isAdmittedAsItIs(w, service) {
			x.identify(w)
		}
	}
	x.indexWorkloads()
}

// isAdmittedAsItIs reports whether labels are known to change nothing about the access of a workload to a Service.
func (x *workloadIndex) isAdmittedAsItIs(w workload, k object.Key) bool {
	service, err := x.GetService(k)
	if err != nil || service.IsZero() {
		return err == nil
	}

	offer, _ := FindPublishedOffer(service)
	if offer == nil {
		return true
	}

	admitsNamespace := slices.Contains(offer.Spec.Visibility, "public") || slices.Contains(offer.Spec.Visibility, "//"+w.key.Namespace+":*")
	if admitsNamespace && offer.Spec.Approval != api.ApprovalManual {
		return true
	}

	selector, isListed := readAdmitted(service)[formatConsumer(w.key)]
	return isListed && matches(selector, w.labels)
}
