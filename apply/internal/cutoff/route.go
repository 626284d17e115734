package cutoff

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// hookKinds make the API server connect to a Service.
var hookKinds = []string{
	"MutatingWebhookConfiguration.admissionregistration.k8s.io",
	"ValidatingWebhookConfiguration.admissionregistration.k8s.io",
	"APIService.apiregistration.k8s.io",
}

// NamesCallers reports whether Find reads the objects of a kind, other than workloads,
// Services, policies and Observations.
func NamesCallers(kind api.Kind) bool {
	k := kind.Key("", "")
	_, isMonitor := monitorKinds[reference.FormatKind(k)]
	return isMonitor || reference.IsRoute(k) || slices.Contains(hookKinds, reference.FormatKind(k))
}

// checkRoute covers the objects that make something connect whose pods are not known.
func (f *finder) checkRoute(o object.Object) {
	c := CutOff{Caller: o.Key().String(), Hint: "move it into the release, or name the addresses that connect in kubernetes.callers"}
	audience := lower.Everyone
	if reference.IsRoute(o.Key()) {
		c.Hint = "name its controller's pods in kubernetes.callers, with routes: true and the Service in to"
		audience = lower.Routers
	}

	evaluate := func(s State, e access.Connection) access.Verdict { return f.evaluateAudience(s, e, audience) }
	before := listRouted(f.Before, f.Before.Objects[o.Key()])
	after := listRouted(f.After, o)
	f.compareEndpoints(c, before, after, evaluate)
	if !f.IsOwn(o.Key()) {
		f.recordVanished(c, before, after, evaluate)
	}
	if audience == lower.Routers {
		f.recordNarrowed(after)
	}
}

// recordNarrowed records the backends of a route that stop admitting every source. Nobody knows who has relied on that.
func (f *finder) recordNarrowed(endpoints []access.Connection) {
	for _, e := range endpoints {
		isOpen := func(a access.Admission) bool { return a.IsFromEverywhere() && a.HasPort(e.TargetPort, e.Protocol) }
		before, _ := f.Before.Policies.ListAdmissions(e.Backend)
		after, isIsolated := f.After.Policies.ListAdmissions(e.Backend)

		if f.IsOwn(e.Backend) && isIsolated && slices.ContainsFunc(before, isOpen) && !slices.ContainsFunc(after, isOpen) {
			f.cutOffs = append(f.cutOffs, CutOff{
				Caller: "every source", Target: nameTarget(e), Evidence: "it was open beside its route",
				Hint: "give each caller that does not use the route a Dependency, or name it in kubernetes.callers",
			})
		}
	}
}

// listRouted returns the endpoints of a route, a webhook or an exposed Service, which may be zero.
func listRouted(s State, o object.Object) (endpoints []access.Connection) {
	if o.IsZero() {
		return nil
	}
	if service := s.findService(o.Key()); service != nil && access.IsExposed(service) {
		return s.Outlook.ListEndpoints(service, service.Spec.Ports)
	}

	for _, ref := range slices.Concat(reference.ListRouteBackends(o), lower.ListHookedServices(o)) {
		endpoints = append(endpoints, s.ListReferenced(ref)...)
	}
	return endpoints
}

// ListReferenced returns the endpoints of a reference to a Service, or to an alias of one.
func (s State) ListReferenced(ref reference.Reference) []access.Connection {
	service := s.findService(ref.Target)
	if service != nil && service.Spec.Type == corev1.ServiceTypeExternalName {
		ref.Target, _ = access.ParseServiceHost(service.Spec.ExternalName)
		service = s.findService(ref.Target)
	}
	if service == nil {
		return nil
	}

	var pods []*corev1.PodSpec
	for _, backend := range s.Outlook.ListBackends(ref.Target) {
		template, _ := api.PodTemplate(s.Objects[backend])
		pods = append(pods, &template.Spec)
	}
	return s.Outlook.ListEndpoints(service, lower.SelectReferencedPorts(service, []reference.Reference{ref}, pods))
}

func (s State) findService(k object.Key) *corev1.Service {
	o := s.Objects[k]
	if o.IsZero() || !api.Service.Is(o) {
		return nil
	}

	service, err := api.Decode[corev1.Service](o)
	if err != nil {
		return nil
	}
	return service
}

// evaluateAudience says whether an endpoint admits a caller of which only the role is known:
// a router, a scraper, or something outside the pod network.
func (f *finder) evaluateAudience(s State, e access.Connection, role lower.Audience) access.Verdict {
	admissions, isIsolated := s.Policies.ListAdmissions(e.Backend)
	if !isIsolated {
		return access.Allow
	}

	v := access.Deny
	for _, a := range admissions {
		if !a.HasPort(e.TargetPort, e.Protocol) {
			continue
		}

		namespace, _ := a.DescribeSource()
		audience := lower.FindAudience(s.Objects[a.Policy])
		isNamed := audience == lower.Routers || audience == lower.Callers
		switch {
		case a.IsFromEverywhere():
			return access.Allow
		case role == lower.Everyone && namespace != "":
		case isNamed && namespace != "" && f.SeesWorkloads(namespace) && len(s.Policies.ListAdmitted(a, namespace)) == 0:
		case audience == role, role == lower.Everyone && isNamed:
			return access.Allow
		case role == lower.Scrapers && isNamed && s.admitsScraper(a):
			return access.Allow
		case role == lower.Scrapers && audience == lower.Callers, audience == lower.Custom, audience == lower.Offered && a.IsFromWholeNamespace():
			v = access.Unknown
		}
	}
	return v
}
