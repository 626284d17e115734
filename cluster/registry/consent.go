package registry

import (
	"reflect"
	"slices"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func (t *tx) mayUpdate(k api.Kind, key object.Key) bool {
	return t.u.isAdmin() || t.may("update", k, key.Namespace, key.Name)
}

// recordConsent starts the consent record of each Dependency that has a new
// consumer or target. Run it when everything is staged.
func (t *tx) recordConsent(outs []outcome) error {
	rewritten := map[object.Key]bool{}
	for _, o := range outs {
		isWorkload := o.created && slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return k.Is(o.object) })
		if !t.u.system() && (isWorkload || !t.asks(o, api.Service).IsZero()) {
			rewritten[o.key] = true
		}
		if next := t.asks(o, api.DependencyKind); !next.IsZero() && !isSameEdge(t.staged[o.key].live, next) {
			if err := t.stageConsent(next); err != nil {
				return err
			}
		}
	}

	if err := t.restoreConsent(outs); err != nil {
		return err
	}
	if len(rewritten) == 0 {
		return nil
	}
	return t.renewConsent(rewritten)
}

func isSameEdge(live, next object.Object) bool {
	if live.IsZero() {
		return false
	}
	a, errA := api.Decode[api.Dependency](live)
	b, errB := api.Decode[api.Dependency](next)
	return errA == nil && errB == nil && a.UID == b.UID && a.Spec.Consumer == b.Spec.Consumer && reflect.DeepEqual(a.Spec.Target, b.Spec.Target)
}

// stageConsent records the writer's consent for the Services that they may update.
func (t *tx) stageConsent(dependency object.Object) error {
	shared, err := api.Decode[api.Dependency](dependency)
	if err != nil {
		return err
	}
	d := *shared
	d.Status.Consent, d.Status.Offer = new(api.Consent), nil
	for _, service := range access.ListForeignServices(view{t}, &d) {
		if !t.mayUpdate(api.Service, service) {
			continue
		}
		d.Status.Consent.Services = append(d.Status.Consent.Services, api.ServiceConsent{Namespace: service.Namespace, Name: service.Name, By: t.u.Name})
	}
	decided, _ := access.Decide(view{t}, &d)
	return t.stageStatus(dependency, decided.Status)
}

// renewConsent lets a writer who controls both ends of a Dependency recreate its
// workload, or recreate or redirect its Service. It revives nothing that an Offer ended.
func (t *tx) renewConsent(rewritten map[object.Key]bool) error {
	for _, o := range t.listNearbyDependencies(rewritten) {
		d, err := api.Decode[api.Dependency](o)
		if err != nil || d.Status.Consent == nil || d.Spec.Target.Class != "" {
			continue
		}
		services := access.ListForeignServices(view{t}, d)
		if len(services) == 0 || slices.ContainsFunc(d.Status.Consent.Services, func(c api.ServiceConsent) bool { return c.By == "" }) {
			continue
		}
		target := d.TargetService()
		touched := rewritten[access.ConsumerKey(d)] || rewritten[api.Service.Key(target.Namespace, target.Name)] || rewritten[services[len(services)-1]]
		if !touched || !t.mayUpdate(api.DependencyKind, o.Key()) || slices.ContainsFunc(services, func(k object.Key) bool { return !t.mayUpdate(api.Service, k) }) {
			continue
		}
		// What was refused before this write stays refused.
		_, before := access.DecideConsent(t.snap, d)
		if _, after := access.DecideConsent(view{t}, d); after != nil && before == nil {
			if err := t.stageConsent(o); err != nil {
				return err
			}
		}
	}
	return nil
}

// warnAboutOffer also names the consumers that the write of an Offer cuts off. Its
// owner may be unable to read their Dependencies.
func (t *tx) warnAboutOffer(o outcome) []string {
	if o.key != api.OfferKind.Key(o.key.Namespace, o.key.Name) || t.u.system() {
		return nil
	}
	var warnings []string
	for _, dependency := range t.listNearbyDependencies(map[object.Key]bool{o.key: true}) {
		d, err := api.Decode[api.Dependency](dependency)
		if err != nil || t.revision(dependency.Key()) == 0 {
			continue
		}
		_, before := access.Decide(t.snap, d)
		service := api.Service.Key(o.key.Namespace, o.key.Name)
		if _, after := access.Decide(view{t}, d); before == nil && after != nil && (after.Service == service || d.Status.Offer != nil && d.Status.Offer.Namespace == service.Namespace && d.Status.Offer.Name == service.Name) {
			warnings = append(warnings, "cuts off "+access.NameConsumer(d))
		}
	}
	slices.Sort(warnings)
	if !o.removed {
		for _, p := range access.CheckOffer(view{t}, o.object) {
			warnings = append(warnings, p.String())
		}
	}
	return slices.Compact(warnings)
}
