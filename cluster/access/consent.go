package access

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// The phases of a Dependency without its provider's consent, and their reasons.
const (
	Denied          = "Denied"
	AwaitingConsent = "AwaitingConsent"

	ReasonNotVisible  = "NotVisible"
	ReasonNotApproved = "NotApproved"
	ReasonReplaced    = "InstanceReplaced"
)

// Refusal is why a Dependency lacks consent.
type Refusal struct {
	Service                      object.Key
	Phase, Reason, Message, Hint string
}

// Getter is the part of a State that finds single objects.
type Getter interface {
	Get(object.Key) (object.Object, bool)
}

// GetterFunc adapts a function to a Getter.
type GetterFunc func(object.Key) (object.Object, bool)

// Get calls f.
func (f GetterFunc) Get(k object.Key) (object.Object, bool) { return f(k) }

// FindOffer returns the Offer of a Service, or nil.
func FindOffer(s Getter, namespace, service string) *api.Offer {
	o, ok := s.Get(api.OfferKind.Key(namespace, service))
	if !ok {
		return nil
	}
	offer, err := api.Decode[api.Offer](o)
	if err != nil {
		return new(api.Offer) // visible to nobody
	}
	return offer
}

// IsBackend reports whether a pod may serve a Service with an Offer, which may be nil.
func IsBackend(s Getter, offer *api.Offer, pod object.Object) bool {
	if offer == nil {
		return true
	}
	w, _ := findWorkload(s, pod)
	return w.serves(offer)
}

func (w Workload) serves(offer *api.Offer) bool {
	return offer == nil || offer.Spec.Backend.Workload != nil && *offer.Spec.Backend.Workload == api.WorkloadReference{Kind: w.Kind, Name: w.Name}
}

// ListForeignServices returns the Services of other namespaces that a Dependency
// leads to: its target, and what that stands for. The API is open to all.
func ListForeignServices(s State, d *api.Dependency) []object.Key {
	if d.TargetService() == nil {
		return nil
	}
	target := targetKey(d.Namespace, d)
	return slices.DeleteFunc(slices.Compact([]object.Key{target, resolveAlias(s, target)}), func(k object.Key) bool {
		return k.Namespace == d.Namespace || k == api.Service.Key(api.APIServiceNamespace, api.APIServiceName)
	})
}

// ConsumerKey names the workload of a Dependency.
func ConsumerKey(d *api.Dependency) object.Key {
	k, _ := workloadKind(d.Spec.Consumer.Kind)
	return k.Key(d.Namespace, d.Spec.Consumer.Name)
}

func findUID(s State, k object.Key) string {
	if o, ok := s.Get(k); ok {
		return o.Meta().UID
	}
	return ""
}

// DecideConsent returns the record that a Dependency's status should have, and a
// Refusal unless its providers agree.
//
// If the Service has an Offer, the Offer alone decides. Otherwise the record must
// name who consented. The registry gives every Dependency a record, so one without
// is a document or was stored before consent existed, and counts as agreed.
func DecideConsent(s State, d *api.Dependency) (*api.Consent, *Refusal) {
	consent := new(api.Consent)
	if d.Status.Consent != nil {
		consent.Services = slices.Clone(d.Status.Consent.Services)
	}
	for _, service := range ListForeignServices(s, d) {
		i := slices.IndexFunc(consent.Services, func(c api.ServiceConsent) bool { return api.Service.Key(c.Namespace, c.Name) == service })
		if i < 0 {
			i, consent.Services = len(consent.Services), append(consent.Services, api.ServiceConsent{Namespace: service.Namespace, Name: service.Name})
			if d.Status.Consent == nil {
				consent.Services[i].By = "upgrade"
			}
		}
		if reason := updateConsent(s, d, &consent.Services[i]); reason != "" {
			return consent, describeRefusal(d, service, reason)
		}
	}
	return consent, nil
}

// updateConsent pins a record to what it finds, and returns a reason to refuse.
// It records nothing about a Service that the consumer may not know of.
func updateConsent(s State, d *api.Dependency, c *api.ServiceConsent) (reason string) {
	consumer := cmp.Or(findUID(s, ConsumerKey(d)), c.ConsumerUID)
	offer := FindOffer(s, c.Namespace, c.Name)
	if offer == nil {
		if c.By == "" {
			return ReasonNotVisible
		}
		service := cmp.Or(findUID(s, api.Service.Key(c.Namespace, c.Name)), c.ServiceUID)
		c.ServiceUID, c.ConsumerUID = cmp.Or(c.ServiceUID, service), cmp.Or(c.ConsumerUID, consumer)
		if c.ServiceUID != service || c.ConsumerUID != consumer {
			return ReasonReplaced
		}
		return ""
	}
	// Deleting the Offer must not bring back what it has refused.
	c.By, c.ServiceUID = "", ""
	if !IsVisible(offer, d.Namespace, d.Spec.Consumer.Name) {
		return ReasonNotVisible
	}
	c.OfferUID, c.ConsumerUID = cmp.Or(c.OfferUID, string(offer.UID)), consumer
	switch {
	case c.OfferUID != string(offer.UID):
		return ReasonReplaced
	case offer.UID != "" && !offer.Approves(consumer): // documents have no UIDs to approve
		if c.ApprovedByUID == c.OfferUID {
			c.ApprovedByUID = ""
		}
		return ReasonNotApproved
	case offer.Spec.Approval == api.ApprovalManual:
		c.ApprovedByUID = c.OfferUID
	}
	return ""
}

// IsVisible reports whether an Offer admits a workload of another namespace.
func IsVisible(offer *api.Offer, namespace, workload string) bool {
	return offer.DeletionTimestamp == nil && slices.ContainsFunc(offer.Spec.Visibility, func(v string) bool {
		return v == "public" || v == "//"+namespace+":*" || v == "//"+namespace+":"+workload
	})
}

// NameConsumer returns "namespace/Kind/name".
func NameConsumer(d *api.Dependency) string {
	return d.Namespace + "/" + d.Spec.Consumer.Kind + "/" + d.Spec.Consumer.Name
}

func describeRefusal(d *api.Dependency, service object.Key, reason string) *Refusal {
	r, name := &Refusal{Service: service, Phase: Denied, Reason: reason}, service.Namespace+"/"+service.Name
	switch reason {
	case ReasonNotVisible:
		r.Message = fmt.Sprintf("Service %s is not visible to %s, or does not exist", name, NameConsumer(d))
		r.Hint = fmt.Sprintf(`ask its owner to add "//%s:%s" to the visibility of an Offer %s`, d.Namespace, d.Spec.Consumer.Name, name)
	case ReasonNotApproved:
		r.Phase, r.Message = AwaitingConsent, fmt.Sprintf("Offer %s has not approved %s", name, NameConsumer(d))
		missing := api.MissingApproval{Offer: api.OfferKind.Key(service.Namespace, service.Name), Consumer: NameConsumer(d)}
		r.Hint = fmt.Sprintf("ask its owner to run '%s'", missing.FormatCommand())
	case ReasonReplaced:
		r.Message = fmt.Sprintf("the consent for Service %s was for an Offer, Service or consumer that has been recreated", name)
		r.Hint = "delete this Dependency and apply it again"
	}
	return r
}
