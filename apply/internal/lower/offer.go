package lower

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Neighbours is how access.Admission describes the other releases in an Offer's namespace.
const Neighbours = "pods(" + labelRelease + ")"

// allowOffer adds the provider's side for consumers in other releases. Their own
// egress policies decide whether they have declared the Service.
func (b *policyBuilder) allowOffer(k object.Key, service *corev1.Service) {
	offer := access.FindOffer(b.state, k.Namespace, k.Name)
	if offer == nil {
		b.annotate(k, map[string]string{annotationOffer: noOffer})
		return
	}

	unlabeled := map[string]metav1.LabelSelector{}
	neighbours := selectPods(k.Namespace, nil)
	neighbours.PodSelector.MatchExpressions = []metav1.LabelSelectorRequirement{{Key: labelRelease, Operator: metav1.LabelSelectorOpExists}}
	peers := []peer{neighbours}
	p := policy{cause: api.OfferKind.Key(k.Namespace, k.Name), name: offerPolicy + k.Name}
	for _, g := range b.listAdmitted(p.cause, offer) {
		from := selectPods(g.Namespace, nil)
		switch kind, name, hasKind := strings.Cut(g.Consumer, "/"); {
		case g.Namespace == "*":
			from = peer{NamespaceSelector: &metav1.LabelSelector{}}
		case hasKind:
			from.PodSelector.MatchLabels = selectWorkload(kind, name)
		case g.Consumer != "*":
			from.PodSelector.MatchLabels = labels.Set{labelWorkload: shorten(g.Consumer)}
		}
		g.Target = k.Namespace + "/" + k.Name
		peers = append(peers, from)
		p.grants = append(p.grants, g)
		b.addUnlabeled(unlabeled, k, g)
	}
	for _, consumer := range slices.Sorted(maps.Keys(unlabeled)) {
		peers = append(peers, selectPeer(ParseConsumer(consumer).Namespace, unlabeled[consumer]))
	}

	b.admit(p, peers, service, service.Spec.Ports)
	b.publishOffer(service, offer, unlabeled)
}

// annotationAdmitted on an offered Service has the selectors of the consumers that run without Writ's labels.
const annotationAdmitted = "writ.dev/admitted"

func readAdmitted(service object.Object) (selectors map[string]metav1.LabelSelector) {
	if !service.IsZero() {
		_ = json.Unmarshal([]byte(service.Meta().Annotations[annotationAdmitted]), &selectors) // a damaged one admits nobody
	}
	return selectors
}

// addUnlabeled adds the running workloads that a grant names and that lack Writ's labels. If they
// cannot be read, someone with more rights may have added them before.
func (b *policyBuilder) addUnlabeled(selectors map[string]metav1.LabelSelector, service object.Key, g grant) {
	if b.GetLive == nil || g.Consumer == "*" {
		return
	}

	for _, kind := range []api.Kind{api.Deployment, api.StatefulSet, api.DaemonSet} {
		k := kind.Key(g.Namespace, strings.TrimPrefix(g.Consumer, kind.Kind+"/"))
		if strings.Contains(k.Name, "/") || b.has(k) {
			continue
		}

		consumer, err := b.GetLive(k)
		if apierrors.IsForbidden(err) {
			applied, _ := b.GetLive(service) // the plan reads it too, and reports an error
			if selector, isListed := readAdmitted(applied)[formatConsumer(k)]; isListed {
				selectors[formatConsumer(k)] = selector
			}
		} else if err != nil {
			b.reject(service, "", "read %s: %v", k, err)
		} else if !consumer.IsZero() && FindRelease(consumer) == "" {
			selectors[formatConsumer(k)] = SelectOwnPods(consumer)
		}
	}
}

// publishOffer annotates a Service with what the plans of its consumers need.
func (b *policyBuilder) publishOffer(service *corev1.Service, offer *api.Offer, unlabeled map[string]metav1.LabelSelector) {
	spec, _ := json.Marshal(offer.Spec) // it was decoded from JSON
	annotations := map[string]string{
		annotationOffer: string(spec), annotationApproved: offer.Annotations[annotationApproved], annotationPorts: b.ports.formatPodPorts(service),
	}
	if len(unlabeled) > 0 {
		selectors, _ := json.Marshal(unlabeled) // strings always encode
		annotations[annotationAdmitted] = string(selectors)
	}
	b.annotate(api.Service.Key(service.Namespace, service.Name), annotations)
}

// annotate leaves out the empty values.
func (c *compiler) annotate(k object.Key, annotations map[string]string) {
	c.edit(k, func(tree map[string]any) {
		for name, value := range annotations {
			if value != "" {
				descend(tree, "metadata.annotations")[name] = value
			}
		}
	})
}

// FindPublishedOffer returns the Offer that a live Service carries, or nil. isEnforced
// reports whether its release enforces Dependencies.
func FindPublishedOffer(service object.Object) (_ *api.Offer, isEnforced bool) {
	annotations := service.Meta().Annotations
	text := annotations[annotationOffer]
	offer := &api.Offer{Namespace: service.Namespace(), Name: service.Name(), Annotations: annotations}
	if text == noOffer || json.Unmarshal([]byte(text), &offer.Spec) != nil {
		return nil, text != ""
	}
	return offer, true
}

// listAdmitted returns the consumers that an Offer admits from other namespaces.
func (b *policyBuilder) listAdmitted(k object.Key, offer *api.Offer) (admitted []grant) {
	if offer.Spec.Approval != api.ApprovalManual {
		for _, v := range offer.Spec.Visibility {
			namespace, name, _ := strings.Cut(strings.TrimPrefix(v, "//"), ":")
			if v == "public" {
				namespace, name = "*", "*"
			}
			admitted = append(admitted, grant{Namespace: namespace, Consumer: name})
		}
		return admitted
	}
	for _, approved := range listApproved(offer) {
		if parts := strings.Split(approved, "/"); len(parts) != 3 || strings.Contains(approved, "*") {
			b.reject(k, "write NAMESPACE/KIND/NAME, separated by commas", "%q in the annotation %s is not a workload", approved, annotationApproved)
		} else if access.IsVisible(offer, parts[0], parts[2]) {
			admitted = append(admitted, grant{Namespace: parts[0], Consumer: parts[1] + "/" + parts[2]})
		} else {
			b.warn("%s approves %s, but its visibility does not admit it", k, approved)
		}
	}
	if len(listApproved(offer)) == 0 {
		b.warn("%s admits no other namespace yet; on Kubernetes, approve NAMESPACE/KIND/NAME in its annotation %s", k, annotationApproved)
	}
	return admitted
}
