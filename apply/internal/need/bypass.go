package need

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/cutoff"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

const keyMiddlewares = "traefik.ingress.kubernetes.io/router.middlewares"

var protectingMiddlewares = []string{"basicAuth", "digestAuth", "forwardAuth", "ipAllowList", "ipWhiteList", "chain", "plugin"}

// middlewares is what the Middlewares of Traefik do to the requests of an Ingress.
type middlewares struct{ mayProtect, redirects bool }

// readMiddlewares takes a Middleware that it cannot read for a protection.
func readMiddlewares(in Input, route object.Object) (m middlewares) {
	for _, name := range api.SplitList(route.Meta().Annotations[keyMiddlewares]) {
		name = strings.TrimPrefix(strings.TrimSuffix(name, "@kubernetescrd"), route.Namespace()+"-")
		found := in.Facts.Get(object.Key{Group: "traefik.io", Kind: "Middleware", Namespace: route.Namespace(), Name: name}).Value
		if found.IsZero() {
			m.mayProtect = true
			continue
		}

		spec := reference.Node{Value: found.Tree()}.Get("spec")
		m.redirects = m.redirects || spec.Text("redirectScheme.scheme") == "https"
		m.mayProtect = m.mayProtect || slices.ContainsFunc(protectingMiddlewares, spec.Has)
	}
	return m
}

// listProtections returns the annotations of a route that say who may send requests.
func listProtections(in Input, route object.Object) []string {
	return slices.DeleteFunc(readDemands(route).Callers, func(key string) bool { return key == keyMiddlewares && !readMiddlewares(in, route).mayProtect })
}

// checkBypasses requires that nothing beside a protected route leads to its backends. It reads a
// namespace only if the release protects a route there, or may open a new way in.
func checkBypasses(in Input) (findings []Finding) {
	own := map[object.Key]object.Object{}
	namespaces := map[string]bool{}
	for _, o := range in.Objects {
		own[o.Key()] = o.Object
		if len(readDemands(o.Object).Callers) > 0 || mayOpen(o) {
			namespaces[o.Namespace()] = true
		}
	}

	for _, namespace := range slices.Sorted(maps.Keys(namespaces)) {
		s := site{in: in, own: own}
		findings = append(findings, s.check(namespace)...)
	}
	return findings
}

// mayOpen reports whether the plan creates or changes a route or a published Service. The
// annotations count, because a route may lose its protection.
func mayOpen(o Object) bool {
	if !reference.IsRoute(o.Key()) && !isExposed(o.Object) {
		return false
	}
	return o.Live.IsZero() || !bytes.Equal(o.MemberJSON("spec"), o.Live.MemberJSON("spec")) || !maps.Equal(o.Meta().Annotations, o.Live.Meta().Annotations)
}

func isExposed(o object.Object) bool {
	if !api.Service.Is(o) {
		return false
	}

	service, err := api.Decode[corev1.Service](o)
	return err == nil && access.IsExposed(service)
}

// site is one namespace as it will be after the plan.
type site struct {
	cutoff.State
	in  Input
	own map[object.Key]object.Object
	// ways lead to its pods from outside the cluster.
	ways []way
}

// way leads requests to one port of a workload. Its rule is zero for a published port.
type way struct {
	reference.RouteRule
	object      object.Object
	end         access.Connection
	protections []string
}

func (s *site) check(namespace string) (findings []Finding) {
	isProtected := func(route object.Object) bool { return len(listProtections(s.in, route)) > 0 }
	if !slices.ContainsFunc(s.in.Facts.List(api.Ingress, namespace).Value, isProtected) {
		return nil
	}
	if unread := s.read(namespace); unread != "" {
		return reportUnknown(unread, "", "the protected routes in %s can be bypassed", namespace)
	}

	s.ways = s.listWays()
	for _, guarded := range s.ways {
		if len(guarded.protections) == 0 {
			continue
		}

		through, problem, fix := s.findBypass(guarded)
		f := Finding{
			Key: guarded.Route, Path: api.FieldPath(".metadata.annotations", guarded.protections[0]),
			Problem: fmt.Sprintf("%s, past %s of %s", problem, guarded.protections[0], guarded.Route),
			Fix:     fix + "; if the app is safe without that protection, " + hintIgnore,
		}
		if s.own[f.Key].IsZero() {
			f.Key, f.Path = through, ""
		}
		if problem != "" && !s.own[f.Key].IsZero() && !slices.Contains(findings, f) {
			findings = append(findings, f)
		}
	}
	return findings
}

// read returns why the namespace is unknown, or "".
func (s *site) read(namespace string) (unread string) {
	s.Objects = maps.Clone(s.own)
	maps.DeleteFunc(s.Objects, func(k object.Key, _ object.Object) bool { return k.Namespace != namespace })
	for _, kind := range []api.Kind{api.Ingress, api.Service, api.NetworkPolicy, api.Deployment, api.StatefulSet, api.DaemonSet} {
		listed := s.in.Facts.List(kind, namespace)
		if !listed.IsKnown() {
			return listed.Unknown
		}
		for _, o := range listed.Value {
			s.Objects[o.Key()] = o
		}
	}

	state := access.NewObjects(s.sortObjects())
	s.Outlook = access.NewOutlook(state)
	s.Policies = access.NewAdditivePolicies(state, lower.IsPolicy)
	return ""
}

func (s *site) sortObjects() []object.Object {
	return slices.SortedFunc(maps.Values(s.Objects), func(a, b object.Object) int { return manifest.CompareKeys(a.Key(), b.Key()) })
}

func (s *site) listWays() (ways []way) {
	for _, o := range s.sortObjects() {
		rules := reference.ListRouteRules(o)
		if isExposed(o) {
			rules = []reference.RouteRule{{Backend: reference.Reference{Target: o.Key()}}}
		}

		protections := listProtections(s.in, o)
		for _, rule := range rules {
			for _, end := range s.ListReferenced(rule.Backend) {
				ways = append(ways, way{rule, o, end, protections})
			}
		}
	}
	return ways
}

// findBypass returns an object through which requests avoid a protection. problem is empty if there is none.
func (s *site) findBypass(guarded way) (through object.Key, problem, fix string) {
	end := guarded.end
	target := fmt.Sprintf("port %d of %s", end.TargetPort, end.Backend)

	for _, open := range s.ways {
		k := open.object.Key()
		switch {
		case len(open.protections) > 0 || open.end.Backend != end.Backend || open.end.TargetPort != end.TargetPort || open.end.Protocol != end.Protocol:
		case api.Service.Is(open.object):
			return k, fmt.Sprintf("%s publishes %s", k, target), "remove public: true from that port, or give the Service the type ClusterIP"
		case covers(open, guarded) && !s.isOverruled(open, guarded):
			return k, fmt.Sprintf("%s leads to %s at %s%s", k, target, open.Host, open.Path), "give both routes the protection"
		}
	}

	if pods, _ := api.PodTemplate(s.Objects[end.Backend]); pods != nil && isOnHost(&pods.Spec, end.TargetPort) {
		return end.Backend, "each node publishes " + target, "remove hostPort and hostNetwork"
	}
	if s.in.Facts.IsWrit() { // it denies what is not declared
		return object.Key{}, "", ""
	}

	admissions, isIsolated := s.Policies.ListAdmissions(end.Backend)
	if !isIsolated {
		return end.Backend, "every pod can connect to " + target, "enforce the dependencies of its release, or write a NetworkPolicy that admits only the controller"
	}
	for _, a := range admissions {
		namespace, source := a.DescribeSource()
		admitsStrangers := strings.HasSuffix(source, "/0") || (source == "*" && (namespace == "*" || namespace == end.Backend.Namespace))
		if admitsStrangers && a.HasPort(end.TargetPort, end.Protocol) && lower.FindAudience(s.Objects[a.Policy]) == lower.Custom {
			return a.Policy, fmt.Sprintf("%s lets other pods connect to %s", a.Policy, target), "remove that rule, or name its callers"
		}
	}
	return object.Key{}, "", ""
}

// covers reports whether the path of one way includes that of another. Writ cannot read an expression.
func covers(outer, inner way) bool {
	if outer.IsExact || outer.Expression != "" {
		return outer.Path == inner.Path && inner.IsExact
	}
	return strings.HasPrefix(inner.Path+"/", strings.TrimSuffix(outer.Path, "/")+"/")
}

// isOverruled reports whether a longer path with a protection takes the guarded requests from an open way.
func (s *site) isOverruled(open, guarded way) bool {
	return slices.ContainsFunc(s.ways, func(w way) bool {
		isBeside := w.Host == open.Host && slices.Equal(reference.ListRouteParents(w.object), reference.ListRouteParents(open.object))
		return isBeside && len(w.protections) > 0 && covers(w, guarded) && !covers(w, open)
	})
}

func isOnHost(pod *corev1.PodSpec, port int32) bool {
	publishes := func(p corev1.ContainerPort) bool { return p.ContainerPort == port && p.HostPort != 0 }
	containers := slices.Concat(pod.InitContainers, pod.Containers)
	return pod.HostNetwork || slices.ContainsFunc(containers, func(c corev1.Container) bool { return slices.ContainsFunc(c.Ports, publishes) })
}
