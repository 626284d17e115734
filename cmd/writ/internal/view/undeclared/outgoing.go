package undeclared

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/source/declare"
	"github.com/writ-dev/writ/render"
)

var apiService = api.Service.Key(api.APIServiceNamespace, api.APIServiceName)

// adviseOutgoing adds what a connection of a managed workload needs.
func (a *adviser) adviseOutgoing(r record) {
	consumer, attempt := r.findWorkload(), a.describe(r)
	if a.isGone(r.findPeer()) || a.isGone(api.Service.Key(r.Peer.Namespace, r.Peer.Service)) {
		a.report.note("%s no longer exists, so the connections to it are left out", r.Peer.String())
		return
	}

	targets, err := a.resolveTargets(r)
	if err != nil && a.mayDeclarePodPort(r) {
		a.report.note("%s declares a Service in %s with that port, but it is unknown whether it leads to %s", nameWorkload(consumer), r.Peer.Namespace, attempt.Target)
		return
	}
	if err != nil {
		isAllowed := a.isEnforced(consumer) && a.Policies.EvaluateOutgoing(r.namespace, r.ObservedConnection, a.Declared) == access.Allow
		if !isAllowed {
			a.report.skip(attempt, "%v", err)
		}
		return
	}

	for _, t := range targets {
		backends := a.Outlook.ListBackends(t.findService())
		if len(backends) == 1 && backends[0] == consumer {
			continue // its own Service
		}

		isDeclared := a.isDeclared(consumer, t)
		skipped := len(a.report.Skipped)
		if problem := a.describeWrongPort(r, t); problem != "" {
			a.report.skip(attempt, "%s", problem)
		} else if !isDeclared || a.project != nil {
			a.adviseSettings(r, t)
		}
		if !isDeclared {
			a.report.addDependency(Suggestion{Attempt: attempt, target: t, NeedsSettings: len(a.report.Skipped) > skipped})
		}
		if len(backends) > 0 && !a.isSameRelease(consumer, backends[0]) {
			a.adviseProvider(attempt, t, backends)
		}
	}
}

func (r *Report) addDependency(s Suggestion) {
	// The records are sorted by consumer.
	for i := len(r.Dependencies) - 1; i >= 0 && r.Dependencies[i].FindConsumer() == s.FindConsumer(); i-- {
		if other := &r.Dependencies[i]; other.target == s.target {
			other.Attempts = max(other.Attempts+s.Attempts, other.Attempts)
			return
		}
	}
	r.Dependencies = append(r.Dependencies, s)
}

func newServiceTarget(service object.Key, port int32) target {
	return target{namespace: service.Namespace, service: service.Name, port: port}
}

// resolveTargets returns what to declare for an outgoing record. An error says why nothing can be.
func (a *adviser) resolveTargets(r record) ([]target, error) {
	switch p := r.Peer; {
	case p.Service != "":
		return []target{newServiceTarget(api.Service.Key(p.Namespace, p.Service), r.Port)}, nil
	case p.Workload.Name != "":
		t, err := a.resolvePodPort(r)
		return []target{t}, err
	case p.Node != "" && len(a.nodes[p.Node]) == 0:
		return nil, errors.New("the node's address is unknown; declare it as a cidr")
	case p.Node != "":
		return a.resolveAddresses(r, a.nodes[p.Node])
	}

	addresses := r.listAddresses()
	for _, address := range addresses {
		if service, port, ok := diagnose.FindCloudIdentity(address, r.Port); ok && r.Protocol == corev1.ProtocolTCP {
			return []target{newServiceTarget(service, port)}, nil
		}
	}

	host := strings.TrimSuffix(strings.ToLower(r.Peer.Host), ".")
	if service, ok := access.ParseServiceHost(host); ok && a.has(service) {
		return []target{newServiceTarget(service, r.Port)}, nil
	}

	_, err := netip.ParseAddr(host)
	isExternalName := isName(host) && !api.IsClusterName(host) && err != nil
	isCovered := func(address netip.Addr) bool {
		return a.isDeclared(r.findWorkload(), target{address: address, port: r.Port, protocol: r.formatProtocol()})
	}
	hasRange := len(addresses) > 0 && !slices.ContainsFunc(addresses, func(address netip.Addr) bool { return !isCovered(address) })
	switch {
	case isExternalName && !hasRange:
		return []target{{host: host, port: r.Port, protocol: r.formatProtocol()}}, nil
	case len(addresses) == 0:
		return nil, errors.New("that is not a valid external host name, and its address is unknown")
	}
	return a.resolveAddresses(r, addresses)
}

// resolvePodPort finds the Service for a connection that was recorded with its backend.
func (a *adviser) resolvePodPort(r record) (target, error) {
	backend := r.findPeer()
	if !a.has(backend) || !a.CanList(api.Service, backend.Namespace) {
		return a.resolveDescribedPort(r)
	}

	exposing := a.listExposing(backend, r)
	if len(exposing) == 0 {
		return target{}, describeMissingService(backend, r.Port)
	}

	for _, e := range exposing {
		if t := newServiceTarget(e.Service, e.Port); a.isDeclared(r.findWorkload(), t) {
			return t, nil
		}
	}

	// Clients of a headless Service dial its pods.
	i := slices.IndexFunc(exposing, func(e access.Connection) bool {
		return a.findService(e.Service).Spec.ClusterIP == corev1.ClusterIPNone
	})
	chosen := exposing[max(i, 0)]
	return newServiceTarget(chosen.Service, chosen.Port), nil
}

func describeMissingService(backend object.Key, port int32) error {
	return fmt.Errorf("a pod's port without a Service cannot be declared; add port %d to a Service of %s, which may be headless, and run this again",
		port, nameWorkload(backend))
}

func (a *adviser) resolveAddresses(r record, addresses []netip.Addr) (targets []target, err error) {
	for _, address := range addresses {
		if t, ok := a.findServiceAt(address, r.Port); ok {
			targets = append(targets, t)
			continue
		}

		reserved, isReserved := api.Networks{}.FindReserved(toPrefix(address))
		isInternal := slices.ContainsFunc(a.project.getSettings().ClusterCIDRs, func(p netip.Prefix) bool { return p.Contains(address) })
		description := fmt.Sprintf("describe it in kubernetes.services as NAMESPACE/NAME: {cidrs: %s, ports: [%q]}, and depend on that",
			formatPrefixes([]netip.Prefix{toPrefix(address)}), strings.TrimPrefix(r.formatPort(""), ":"))
		switch {
		case isReserved:
			err = fmt.Errorf("%s is reserved for %s; if it is needed, %s", reserved.Prefix, reserved.Use, description)
		case isInternal:
			err = fmt.Errorf("the address is in kubernetes.clusterCIDRs; unless it was a pod's, %s", description)
		case address.Is6():
			err = fmt.Errorf("a Dependency's cidr is IPv4; %s", description)
		default:
			targets = append(targets, target{address: address, port: r.Port, protocol: r.formatProtocol()})
		}
	}

	if len(targets) > 0 {
		return targets, nil
	}
	return nil, err
}

// findServiceAt returns the API, or the Service of kubernetes.services, that leads to an address.
func (a *adviser) findServiceAt(address netip.Addr, port int32) (target, bool) {
	contains := func(p netip.Prefix) bool { return p.Contains(address) }
	servers, _ := a.listEndpointAddresses(apiService)
	if slices.ContainsFunc(servers, contains) && a.findEndpointPort(apiService, corev1.ServicePort{Name: "https"}) == port {
		return newServiceTarget(apiService, 443), true
	}

	var found []string
	for name, described := range a.project.getSettings().Services {
		for _, p := range described.Ports {
			if p.Target == fmt.Sprint(port) && slices.ContainsFunc(described.CIDRs, contains) {
				found = addSorted(found, name+":"+p.Port)
			}
		}
	}
	if len(found) == 0 {
		return target{}, false
	}
	t, err := parseTarget(found[0])
	return t, err == nil
}

// adviseSettings adds what writ.yaml needs before a Dependency can be compiled.
func (a *adviser) adviseSettings(r record, t target) {
	attempt := a.describe(r)
	settings, key := a.project.getSettings(), t.findService()
	service, name := a.findService(key), t.namespace+"/"+t.service
	_, isDescribed := settings.Services[name]
	isAlias := service != nil && service.Spec.Type == corev1.ServiceTypeExternalName

	switch {
	case t.host != "" || isAlias && !api.IsClusterName(service.Spec.ExternalName):
		if settings.Hosts == "" {
			a.report.skip(attempt, "a host name also needs kubernetes.hosts in %s: cilium, or any-address to open the port to every external address", render.ProjectFile)
		}
	case name == "cloud-identity/gke":
		a.report.note("cloud-identity/gke stands for the metadata address; on other clouds it gives a pod the credentials of its node")
	case t.service == "" || isAlias || isDescribed || name == "cloud-identity/eks":
	case key == apiService && settings.Hosts == render.HostsCilium:
	case service == nil && key != apiService:
		a.report.skip(attempt, `you may not read the Service, so it also needs kubernetes.services in %s:  %s: {selector: {LABEL: VALUE}, ports: [%q]}`,
			render.ProjectFile, name, a.formatDescribedPort(r, t))
	case service == nil || len(service.Spec.Selector) == 0:
		a.adviseDescription(r, t, service)
	}
}

// adviseDescription describes a Service without a selector by its endpoints. service may be nil.
func (a *adviser) adviseDescription(r record, t target, service *corev1.Service) {
	attempt := a.describe(r)
	name := t.namespace + "/" + t.service
	prefixes, _ := a.listEndpointAddresses(t.findService())
	if service == nil || len(prefixes) == 0 {
		a.report.skip(attempt, `the Service has no selector and its endpoints are unknown, so it also needs kubernetes.services in %s:  %s: {cidrs: [ADDRESS/32], ports: [%q]}`,
			render.ProjectFile, name, a.formatDescribedPort(r, t))
		return
	}
	if slices.ContainsFunc(a.report.Descriptions, func(d Description) bool { return d.Service == name }) {
		return
	}

	var ports []string
	for _, p := range service.Spec.Ports {
		port := fmt.Sprintf("%d:%d/%s", p.Port, a.findEndpointPort(t.findService(), p), p.Protocol)
		ports = append(ports, strings.TrimSuffix(strings.TrimSuffix(port, "TCP"), "/"))
	}
	d := Description{Attempt: attempt, Service: name, Value: fmt.Sprintf("{cidrs: %s, ports: %s}", formatPrefixes(prefixes), declare.FormatList(ports))}
	d.Fix = d.describeFix()
	a.report.Descriptions = append(a.report.Descriptions, d)
}

// adviseProvider adds the consent that a Service of another release needs.
func (a *adviser) adviseProvider(attempt Attempt, t target, backends []object.Key) {
	consumer, service := attempt.FindConsumer(), t.findService()
	if a.isAdmitted(consumer, t) {
		return
	}

	offer, isEnforced := a.FindOffer(service)
	isOffered := offer != nil && (service.Namespace == consumer.Namespace || access.IsVisible(offer, consumer.Namespace, consumer.Name))

	switch {
	case !isEnforced && !a.isManaged(backends[0]):
	case offer == nil && len(backends) > 1:
		a.report.skip(attempt, "an Offer would narrow the Service to one of its workloads; name the consumer in kubernetes.callers of the Service's project")
	case !isOffered:
		a.report.addOffer(Offer{Attempt: attempt, Service: service, Backend: backends[0], Exists: offer != nil, isElsewhere: a.project != nil})
	}

	isManual := offer != nil && offer.Spec.Approval == api.ApprovalManual && service.Namespace != consumer.Namespace
	if isManual {
		a.report.skip(attempt, "Offer %s/%s also needs %s in its annotation writ.dev/approved", service.Namespace, service.Name, nameWorkload(consumer))
	}
}

// isAdmitted reports whether generated policies isolate all backends of a Service's port, and admit a consumer.
func (a *adviser) isAdmitted(consumer object.Key, t target) bool {
	offer, _ := a.FindOffer(t.findService())
	if offer != nil && consumer.Namespace != t.namespace && !access.IsVisible(offer, consumer.Namespace, consumer.Name) {
		return false // the Dependency would be rejected
	}

	return !slices.ContainsFunc(a.listBackends(t), func(e access.Connection) bool {
		obstacle := a.Policies.FindObstacle(consumer, e.Backend, e.TargetPort, e.Protocol)
		return !a.isEnforced(e.Backend) || obstacle != nil && obstacle.Workload == e.Backend
	})
}

// listBackends returns the workloads and pod ports behind a target.
func (a *adviser) listBackends(t target) []access.Connection {
	service := a.findService(t.findService())
	if service == nil {
		return nil
	}
	return a.Outlook.ListEndpoints(service, access.SelectPorts(service, []api.PortName{api.PortName(fmt.Sprint(t.port))}))
}
