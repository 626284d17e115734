package lower

import (
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// workload is a document that makes pods.
type workload struct {
	key    object.Key
	labels labels.Set
	spec   *corev1.PodSpec
	// annotations are those of its pods.
	annotations map[string]string
	// selector matches its pods, and no others of the release.
	selector metav1.LabelSelector
}

func readWorkload(o object.Object) (_ workload, hasPods bool) {
	template, _ := api.PodTemplate(o)
	if template == nil {
		return workload{}, false
	}
	return workload{o.Key(), api.ListPodLabels(o.Key(), template.Labels), &template.Spec, template.Annotations, SelectOwnPods(o)}, true
}

// listPeers returns w as a source of connections. Its one-off tasks have Writ's labels instead of its own.
func (w workload) listPeers() []peer {
	peers := []peer{selectPeer(w.key.Namespace, w.selector)}
	if w.selector.MatchLabels[labelWorkload] == "" {
		peers = append(peers, selectPods(w.key.Namespace, selectWorkload(w.key.Kind, w.key.Name)))
	}
	return peers
}

func (w workload) isLongRunning() bool {
	return w.spec.RestartPolicy == "" || w.spec.RestartPolicy == corev1.RestartPolicyAlways
}

// formatName returns the part of a policy's name that stands for w.
func (w workload) formatName() string { return formatWorkloadName(w.key) }

func formatWorkloadName(k object.Key) string { return strings.ToLower(k.Kind) + "-" + k.Name }

// formatConsumer is the inverse of ParseConsumer.
func formatConsumer(k object.Key) string { return k.Namespace + "/" + k.Kind + "/" + k.Name }

// workloadIndex has the release's workloads.
type workloadIndex struct {
	*compiler
	byKey       map[object.Key]workload
	byNamespace map[string][]workload
	// byLabel has indexes into byNamespace.
	byLabel map[podLabel][]int
}

type podLabel struct{ namespace, name, value string }

// indexWorkloads reads the documents again.
func (x *workloadIndex) indexWorkloads() {
	x.byKey = map[object.Key]workload{}
	x.byNamespace = map[string][]workload{}
	x.byLabel = map[podLabel][]int{}
	for _, d := range x.documents {
		w, hasPods := readWorkload(d.Object)
		if !hasPods {
			continue
		}

		namespace := w.key.Namespace
		for name, value := range w.labels {
			l := podLabel{namespace, name, value}
			x.byLabel[l] = append(x.byLabel[l], len(x.byNamespace[namespace]))
		}
		x.byNamespace[namespace] = append(x.byNamespace[namespace], w)
	}

	for _, w := range x.list() {
		w.selector = x.excludeOthers(w)
		x.byKey[w.key] = w
	}
	for _, workloads := range x.byNamespace {
		for i, w := range workloads {
			workloads[i] = x.byKey[w.key]
		}
	}
}

// controllerLabels are on some pods of a workload without being in its template.
var controllerLabels = map[string]string{
	appsv1.StatefulSetPodNameLabel:       api.StatefulSet.Kind,
	appsv1.PodIndexLabel:                 api.StatefulSet.Kind,
	batchv1.JobCompletionIndexAnnotation: api.Job.Kind,
}

// listCandidates returns the workloads that have the rarest of some labels.
func (x *workloadIndex) listCandidates(namespace string, selector labels.Set) (candidates []workload) {
	var rarest []int
	isIndexed := false
	for name, value := range selector {
		if list := x.byLabel[podLabel{namespace, name, value}]; controllerLabels[name] == "" && (!isIndexed || len(list) < len(rarest)) {
			rarest = list
			isIndexed = true
		}
	}
	if !isIndexed {
		return x.byNamespace[namespace]
	}

	for _, i := range rarest {
		candidates = append(candidates, x.byNamespace[namespace][i])
	}
	return candidates
}

func (x *workloadIndex) findWorkloads(namespace string, selector labels.Set) (found []workload) {
	for _, w := range x.listCandidates(namespace, selector) {
		matches := len(selector) > 0
		for name, value := range selector {
			matches = matches && (w.labels.Has(name) && w.labels[name] == value || controllerLabels[name] == w.key.Kind)
		}
		if matches {
			found = append(found, w)
		}
	}
	return found
}

func selectsPods(service *corev1.Service) bool {
	return len(service.Spec.Selector) > 0 && service.Spec.Type != corev1.ServiceTypeExternalName
}

// findBackends returns the release's workloads that a Service may select, and that its Offer admits.
func (x *workloadIndex) findBackends(service *corev1.Service) []workload {
	if !selectsPods(service) {
		return nil
	}

	selected := x.findWorkloads(service.Namespace, service.Spec.Selector)
	offer := access.FindOffer(x.state, service.Namespace, service.Name)
	if offer == nil || offer.Spec.Backend.Workload == nil {
		return selected
	}
	return slices.DeleteFunc(selected, func(w workload) bool { return w.key != findProvider(offer) })
}

// narrowServices limits a Service to the workload of its Offer, if it selects other servers too.
// An egress rule cannot do that, because EKS opens a Service's address only to rules
// whose labels are all in the Service's selector.
func (x *workloadIndex) narrowServices() {
	for o := range x.state.List("", api.Service.Kind, "") {
		service := access.Find[corev1.Service](x.state, o.Key())
		if service == nil {
			continue
		}

		offered := x.findBackends(service)
		selectsOthers := func(selector labels.Set) bool {
			isOther := func(w workload) bool { return w.key != offered[0].key && w.isLongRunning() }
			return slices.ContainsFunc(x.findWorkloads(service.Namespace, selector), isOther)
		}
		if len(offered) != 1 || !selectsOthers(service.Spec.Selector) {
			continue
		}

		narrower := labels.Merge(service.Spec.Selector, offered[0].selector.MatchLabels)
		if selectsOthers(narrower) {
			x.identify(offered[0])
			x.indexWorkloads()
			narrower = selectWorkload(offered[0].key.Kind, offered[0].key.Name)
		}
		x.edit(o.Key(), func(tree map[string]any) {
			for name, value := range narrower {
				descend(tree, "spec.selector")[name] = value
			}
		})
	}
	x.indexState()
}

// isServed reports whether a Service, which may be nil, is in the release and leads to its pods.
func (x *workloadIndex) isServed(service *corev1.Service) bool {
	if service == nil || !x.has(api.Service.Key(service.Namespace, service.Name)) {
		return false
	}
	return len(service.Spec.Ports) > 0 && len(x.findBackends(service)) > 0
}

func (x *workloadIndex) listNamespaces() []string { return slices.Sorted(maps.Keys(x.byNamespace)) }

// list returns all workloads, sorted by namespace.
func (x *workloadIndex) list() (all []workload) {
	for _, namespace := range x.listNamespaces() {
		all = append(all, x.byNamespace[namespace]...)
	}
	return all
}
