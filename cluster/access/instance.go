package access

import (
	"cmp"
	"fmt"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// The reasons why a Dependency on a ServiceClass is not ready.
const (
	ReasonNoInstance = "NoInstance"
	ReasonTargetGone = "TargetGone"
	ReasonNotBound   = "WaitingForBinding"
)

// Decide returns a copy of a Dependency whose status has its instance and its
// consent, and a Refusal if it gives no access.
func Decide(s State, shared *api.Dependency) (*api.Dependency, *Refusal) {
	d := *shared
	if d.Spec.Target.Instance == api.InstanceAny {
		chooseAny(s, &d)
	}
	var refusal *Refusal
	if d.Status.Consent, refusal = DecideConsent(s, &d); refusal == nil && d.Spec.Target.Class != "" {
		refusal = pinInstance(s, &d)
	}
	return &d, refusal
}

// canServe reports whether an Offer, which may be nil, is what a Dependency asks for.
func canServe(offer *api.Offer, d *api.Dependency) bool {
	target := d.Spec.Target
	if offer == nil || offer.Spec.Class != target.Class || offer.Namespace != d.Namespace && !IsVisible(offer, d.Namespace, d.Spec.Consumer.Name) {
		return false
	}
	if target.Provisions() {
		return offer.Status.Instance != nil
	}
	// An instance goes with the Dependencies that provision it, so it takes no others.
	return offer.Status.Instance == nil && (target.Where == nil || labels.SelectorFromSet(*target.Where).Matches(
		labels.Merge(offer.Labels, labels.Set{"namespace": offer.Namespace})))
}

// ListCandidates returns the Offers that can serve a Dependency on any instance.
func ListCandidates(s State, d *api.Dependency) (offers []*api.Offer) {
	for o := range s.List(api.Group, api.OfferKind.Kind, "") {
		if offer, _ := api.Decode[api.Offer](o); canServe(offer, d) {
			offers = append(offers, offer)
		}
	}
	return offers
}

func pinOffer(offer *api.Offer) *api.PinnedOffer {
	return &api.PinnedOffer{Namespace: offer.Namespace, Name: offer.Name, UID: string(offer.UID)}
}

// chooseAny keeps the chosen Offer while it can serve. Otherwise it takes the one
// with the fewest Dependencies.
func chooseAny(s State, d *api.Dependency) {
	if pin := d.Status.Offer; pin != nil {
		if offer := FindOffer(s, pin.Namespace, pin.Name); canServe(offer, d) && string(offer.UID) == pin.UID {
			return
		}
	}
	load := map[api.PinnedOffer]int{}
	for _, other := range ListDependencies(s, "") {
		if other.Status.Offer != nil {
			load[*other.Status.Offer]++
		}
	}
	d.Status.Offer, d.Status.Consent = nil, new(api.Consent)
	for _, offer := range ListCandidates(s, d) {
		if d.Status.Offer == nil || load[*pinOffer(offer)] < load[*d.Status.Offer] {
			d.Status.Offer = pinOffer(offer)
		}
	}
}

func pinInstance(s State, d *api.Dependency) *Refusal {
	target := d.TargetService()
	if target == nil {
		return &Refusal{Phase: Pending, Reason: ReasonNoInstance, Message: fmt.Sprintf("no visible Offer of class %s matches", d.Spec.Target.Class), Hint: "create one, or ask for a dedicated instance"}
	}
	offer := FindOffer(s, target.Namespace, target.Name)
	if !canServe(offer, d) {
		r := &Refusal{
			Service: api.Service.Key(target.Namespace, target.Name), Phase: Pending, Reason: ReasonNoInstance,
			Message: fmt.Sprintf("there is no Offer %s/%s of class %s for this consumer", target.Namespace, target.Name, d.Spec.Target.Class),
			Hint:    "create it; for a provisioned instance, declare it by name, and write use instead of offer",
		}
		if d.Status.Offer != nil {
			r.Phase, r.Reason = Degraded, ReasonTargetGone
		}
		return r
	}
	if d.Status.Offer = cmp.Or(d.Status.Offer, pinOffer(offer)); *d.Status.Offer != *pinOffer(offer) {
		return describeRefusal(d, api.Service.Key(target.Namespace, target.Name), ReasonReplaced)
	}
	return nil
}

// IdentifyBinding returns whom a Dependency's Binding must be for, and false if it
// should have none.
func IdentifyBinding(s State, d *api.Dependency) (api.BindingSpec, bool) {
	if d == nil || d.Spec.Target.Class == "" {
		return api.BindingSpec{}, false
	}
	d, refusal := Decide(s, d)
	consumer := findUID(s, ConsumerKey(d))
	if refusal != nil || consumer == "" {
		return api.BindingSpec{}, false
	}
	return api.BindingSpec{DependencyUID: string(d.UID), ConsumerUID: consumer, Offer: *d.Status.Offer}, true
}

// FindBinding returns a Dependency's Binding, if it is current and has consent.
func FindBinding(s State, d *api.Dependency) *api.Binding {
	want, ok := IdentifyBinding(s, d)
	if !ok {
		return nil
	}
	b := Find[api.Binding](s, api.BindingKind.Key(d.Namespace, d.Name))
	if b == nil || b.Spec.DependencyUID != want.DependencyUID || b.Spec.ConsumerUID != want.ConsumerUID || b.Spec.Offer != want.Offer {
		return nil
	}
	return b
}

// MarkOffer completes the instance's Offer as the server does, and returns other objects
// unchanged. pin, if it is set, has the Offer's UID.
func (d *Declaration) MarkOffer(o object.Object, pin *api.PinnedOffer) (object.Object, error) {
	if o.Key() != api.OfferKind.Key(d.Namespace, d.Name) {
		return o, nil
	}
	shared, err := api.Decode[api.Offer](o)
	if err != nil {
		return o, err
	}

	offer := *shared
	offer.Spec.Class = d.Spec.Class
	offer.Status.Instance = new(api.Instance)
	if pin != nil {
		offer.UID = types.UID(pin.UID)
	}
	return api.Encode(api.OfferKind, &offer)
}

// ExpansionFailure is why an instance cannot be predicted.
type ExpansionFailure struct {
	// Dependency is the Dependency or the ServiceInstance that declares it.
	Dependency object.Key
	api.Problem
}

// ExpandInstances predicts the objects of the instances that s declares, from the
// classes in s. Generated secrets are placeholders.
func ExpandInstances(s State) (objects []object.Object, failures []ExpansionFailure) {
	pins := map[object.Key]*api.PinnedOffer{} // a dry run may have provisioned an instance
	for _, d := range ListDependencies(s, "") {
		pins[InstanceKey(d)] = cmp.Or(d.Status.Offer, pins[InstanceKey(d)])
	}

	for _, d := range ListDeclarations(s, "") {
		provisions, problems := ExpandDeclaration(s, d, nil)
		for _, p := range provisions {
			for _, o := range p.Objects {
				if o, err := p.Declaration.MarkOffer(o, pins[p.Declaration.Key()]); err != nil {
					problems = append(problems, api.Problem{Message: err.Error()})
				} else {
					objects = append(objects, o)
				}
			}
		}
		for _, p := range problems {
			failures = append(failures, ExpansionFailure{d.Source(), p})
		}
	}
	return objects, failures
}
