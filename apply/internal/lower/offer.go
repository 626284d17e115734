package lower

import (
	"encoding/json"
	"strings"

	corev1 "k8s.io/api/core/v1"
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
	b.publishOffer(k, offer)
	if offer == nil {
		return
	}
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
	}
	b.admit(p, peers, service, service.Spec.Ports)
}

func (b *policyBuilder) publishOffer(service object.Key, offer *api.Offer) {
	b.edit(service, func(tree map[string]any) {
		annotations := descend(tree, "metadata.annotations")
		if annotations[annotationOffer] = noOffer; offer == nil {
			return
		}
		text, _ := json.Marshal(offer.Spec) // it was decoded from JSON
		annotations[annotationOffer] = string(text)
		if approved := offer.Annotations[annotationApproved]; approved != "" {
			annotations[annotationApproved] = approved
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
