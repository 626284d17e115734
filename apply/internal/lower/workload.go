package lower

import (
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// workload is a document that makes pods.
type workload struct {
	key    object.Key
	labels labels.Set
	spec   *corev1.PodSpec
	// annotations are those of its pods.
	annotations map[string]string
}

// selectPods returns the labels that select the pods of w among those of its release.
func (w workload) selectPods() labels.Set { return selectWorkload(w.key.Kind, w.key.Name) }

// formatName returns the part of a policy's name that stands for w.
func (w workload) formatName() string { return strings.ToLower(w.key.Kind) + "-" + w.key.Name }

func selectWorkload(kind, name string) labels.Set {
	return labels.Set{labelKind: kind, labelWorkload: shorten(name)}
}

func (c *compiler) selectRelease() labels.Set { return labels.Set{labelRelease: shorten(c.Release)} }

// workloadIndex has the release's workloads. byNamespace stays nil if the release skips Dependencies.
type workloadIndex struct {
	*compiler
	byNamespace map[string][]workload
}

// labelPods gives pods the identity that Writ's cluster reads from their owners.
func (x *workloadIndex) labelPods() {
	x.byNamespace = map[string][]workload{}
	for _, d := range x.documents {
		template, path := api.PodTemplate(d.Object)
		if template == nil {
			continue
		}
		k := d.Object.Key()
		identity := labels.Merge(x.selectRelease(), selectWorkload(k.Kind, k.Name))
		if labels.Conflicts(identity, template.Labels) {
			x.reject(k, "remove them from the pod's labels", "the labels %s, %s and %s are reserved", labelRelease, labelWorkload, labelKind)
		}
		x.edit(k, func(tree map[string]any) {
			for name, value := range identity {
				descend(tree, path+".metadata.labels")[name] = value
			}
		})
		x.byNamespace[k.Namespace] = append(x.byNamespace[k.Namespace], workload{k, labels.Merge(template.Labels, identity), &template.Spec, template.Annotations})
	}
}

// selectBackends returns the labels of a Service's pods, or nil if it selects none.
func selectBackends(s access.State, service *corev1.Service) labels.Set {
	if len(service.Spec.Selector) == 0 || service.Spec.Type == corev1.ServiceTypeExternalName {
		return nil
	}
	offer := access.FindOffer(s, service.Namespace, service.Name)
	if offer == nil || offer.Spec.Backend.Workload == nil {
		return service.Spec.Selector
	}
	return labels.Merge(service.Spec.Selector, selectWorkload(offer.Spec.Backend.Workload.Kind, offer.Spec.Backend.Workload.Name))
}

// narrowServices limits a Service to the workload of its Offer, if it selects others too.
// An egress rule cannot do that, because EKS opens a Service's address only to rules
// whose labels are all in the Service's selector.
func (x *workloadIndex) narrowServices() {
	if x.Settings.Dependencies != render.DependenciesEnforce {
		return
	}

	for o := range x.state.List("", api.Service.Kind, "") {
		service := access.Find[corev1.Service](x.state, o.Key())
		if service == nil {
			continue
		}

		offered := len(x.findBackends(service))
		if offered == 0 || offered == len(x.findWorkloads(service.Namespace, service.Spec.Selector)) {
			continue
		}
		x.edit(o.Key(), func(tree map[string]any) {
			for name, value := range selectBackends(x.state, service) {
				descend(tree, "spec.selector")[name] = value
			}
		})
	}
	x.indexState()
}

// controllerLabels are on pods without being in their template.
var controllerLabels = map[string][]string{
	api.StatefulSet.Kind: {appsv1.StatefulSetPodNameLabel, appsv1.PodIndexLabel},
	api.Job.Kind:         {batchv1.JobNameLabel, "job-name", batchv1.JobCompletionIndexAnnotation},
}

// findBackends returns the release's workloads whose pods a Service may select.
func (x *workloadIndex) findBackends(service *corev1.Service) []workload {
	return x.findWorkloads(service.Namespace, selectBackends(x.state, service))
}

// isServed reports whether a Service, which may be nil, is in the release and leads to its pods.
func (x *workloadIndex) isServed(service *corev1.Service) bool {
	if service == nil || !x.has(api.Service.Key(service.Namespace, service.Name)) {
		return false
	}
	return len(service.Spec.Ports) > 0 && len(x.findBackends(service)) > 0
}

func (x *workloadIndex) findWorkloads(namespace string, selector labels.Set) (found []workload) {
	for _, w := range x.byNamespace[namespace] {
		matches := len(selector) > 0
		for name, value := range selector {
			matches = matches && (w.labels.Has(name) && w.labels[name] == value || slices.Contains(controllerLabels[w.key.Kind], name))
		}
		if matches {
			found = append(found, w)
		}
	}
	return found
}

func (x *workloadIndex) listNamespaces() []string { return slices.Sorted(maps.Keys(x.byNamespace)) }

// list returns all workloads, sorted by namespace.
func (x *workloadIndex) list() (all []workload) {
	for _, namespace := range x.listNamespaces() {
		all = append(all, x.byNamespace[namespace]...)
	}
	return all
}
