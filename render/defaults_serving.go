package render

import (
	"encoding/json"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

const (
	// drainSeconds is how long a stopping pod serves while its Services forget it.
	drainSeconds = 5
	// readinessPeriod replaces Kubernetes' 10 seconds, by which a failed first check would
	// delay each pod of a rollout.
	readinessPeriod = "2"
)

// serviceIndex has the Services of a release, and the ports that its documents connect to.
type serviceIndex struct {
	// byLabel has each Service under one label of its selector.
	byLabel map[podLabel][]*corev1.Service
	// routed and called have, by Service, the ports that routes and Dependencies name.
	routed, called map[object.Key][]string
}

type podLabel struct{ namespace, name, value string }

func indexServices(documents []Document) serviceIndex {
	x := serviceIndex{byLabel: map[podLabel][]*corev1.Service{}, routed: map[object.Key][]string{}, called: map[object.Key][]string{}}
	for _, d := range documents {
		for _, backend := range reference.ListRouteBackends(d.Object) {
			x.routed[backend.Target] = append(x.routed[backend.Target], backend.Port)
		}

		if dependency := DecodeDependency(d.Object); dependency != nil && dependency.Spec.Target.Service != nil {
			x.addCall(d.Object.Namespace(), dependency.Spec.Target.Service)
		}

		if api.Service.Is(d.Object) {
			x.addService(d.Object)
		}
	}
	return x
}

func (x serviceIndex) addCall(namespace string, target *api.ServiceTarget) {
	if target.Namespace != "" {
		namespace = target.Namespace
	}

	k := api.Service.Key(namespace, target.Name)
	for _, port := range target.Ports {
		x.called[k] = append(x.called[k], string(port))
	}
}

func (x serviceIndex) addService(o object.Object) {
	s, err := api.Decode[corev1.Service](o)
	if err != nil {
		return // the checks report it
	}

	for name, value := range s.Spec.Selector {
		label := podLabel{s.Namespace, name, value}
		x.byLabel[label] = append(x.byLabel[label], s)
		return
	}
}

// listServices returns the Services that select the pods of a template.
func (x serviceIndex) listServices(namespace string, template *corev1.PodTemplateSpec) (services []*corev1.Service) {
	for name, value := range template.Labels {
		for _, s := range x.byLabel[podLabel{namespace, name, value}] {
			if labels.SelectorFromValidatedSet(s.Spec.Selector).Matches(labels.Set(template.Labels)) {
				services = append(services, s)
			}
		}
	}
	return services
}

// addServingDefaults adds the drain and the readiness check to the decoded template of a
// workload that is behind a Service.
func (x serviceIndex) addServingDefaults(workload object.Object, template reference.Node) {
	pod, _ := api.PodTemplate(workload) // the checks report an invalid workload
	if pod == nil {
		return
	}

	services := x.listServices(workload.Namespace(), pod)
	containers := template.Find("spec.containers")
	if len(services) == 0 || len(containers) == 0 || len(containers) != len(pod.Spec.Containers) {
		return
	}

	if !skipsDefault(workload, defaultDrain) {
		addDrain(&pod.Spec, template, drainSeconds)
	}

	port := x.chooseProbedPort(&pod.Spec, services)
	if port == 0 || skipsDefault(workload, defaultReadiness) {
		return
	}

	i := findListener(&pod.Spec, port)
	if c := pod.Spec.Containers[i]; c.ReadinessProbe == nil && c.StartupProbe == nil {
		setMember(containers[i], "readinessProbe", map[string]any{
			"tcpSocket":     map[string]any{"port": json.Number(strconv.Itoa(int(port)))},
			"periodSeconds": json.Number(readinessPeriod),
		})
	}
}

// addDrain delays the stop signal of each container, since a request may pass through several.
// The node does the sleeping, so the image needs no shell. A container keeps at least half of
// its grace period for shutting down.
func addDrain(pod *corev1.PodSpec, template reference.Node, wanted int64) {
	grace := int64(corev1.DefaultTerminationGracePeriodSeconds)
	if pod.TerminationGracePeriodSeconds != nil {
		grace = *pod.TerminationGracePeriodSeconds
	}

	seconds := min(wanted, grace/2)
	if grace == 1 {
		seconds = 1 // after a preStop hook, a node always leaves 2 seconds for shutting down
	}
	for _, own := range pod.Containers {
		c := findContainer(template, own.Name)
		isLonger := seconds > readInteger(c, "lifecycle.preStop.sleep.seconds")
		if isLonger && (own.Lifecycle == nil || own.Lifecycle.PreStop == nil) {
			setMember(c.EnsureMap("lifecycle"), "preStop", map[string]any{"sleep": map[string]any{"seconds": formatInteger(seconds)}})
		}
	}
}

// SlowDefaults adapts the defaults of a workload to a load balancer that takes drain seconds to
// forget a pod, and warmUp seconds to use a new one. tree is the decoded document. What the user
// wrote stays as it is.
func (d Document) SlowDefaults(tree map[string]any, drain, warmUp int64) {
	if d.Origin.Written.IsZero() {
		return
	}
	written, _ := api.PodTemplate(d.Origin.Written)
	if written == nil {
		return
	}

	spec := reference.Node{Value: tree}.Get("spec")
	if warmUp > 0 && !spec.Has("minReadySeconds") && !skipsDefault(d.Object, defaultReadiness) {
		setMember(spec, "minReadySeconds", formatInteger(warmUp))
	}
	if skipsDefault(d.Object, defaultDrain) {
		return
	}

	pod := written.Spec
	if pod.TerminationGracePeriodSeconds == nil {
		grace := max(corev1.DefaultTerminationGracePeriodSeconds, 2*drain, readInteger(spec, "template.spec."+graceField))
		pod.TerminationGracePeriodSeconds = &grace
		setMember(spec.Get("template.spec"), graceField, formatInteger(grace))
	}
	addDrain(&pod, spec.Get("template"), drain)
}

const graceField = "terminationGracePeriodSeconds"

func readInteger(n reference.Node, path string) int64 {
	value, _ := strconv.ParseInt(n.Text(path), 10, 64) // an absent field counts as zero
	return value
}

func formatInteger(value int64) json.Number { return json.Number(strconv.FormatInt(value, 10)) }

// chooseProbedPort returns a TCP port of the pods that is sure to be in use, or 0. A probe of a
// port on which nothing listens would take the workload down.
func (x serviceIndex) chooseProbedPort(pod *corev1.PodSpec, services []*corev1.Service) int32 {
	var routed, called, http, all []int32
	for _, s := range services {
		if s.Spec.PublishNotReadyAddresses {
			continue // its pods find each other through it, and may listen only afterwards
		}

		k := api.Service.Key(s.Namespace, s.Name)
		for _, p := range s.Spec.Ports {
			if p.Protocol != "" && p.Protocol != corev1.ProtocolTCP {
				continue
			}

			port := resolveTargetPort(pod, p)
			isNamed := func(name string) bool { return name != "" && (name == p.Name || name == strconv.Itoa(int(p.Port))) }
			switch {
			case port == 0:
				continue
			case slices.ContainsFunc(x.routed[k], isNamed):
				routed = append(routed, port)
			case slices.ContainsFunc(x.called[k], isNamed):
				called = append(called, port)
			case p.Name == "http":
				http = append(http, port)
			}
			all = append(all, port)
		}
	}

	for _, ports := range [][]int32{routed, called} {
		if len(ports) > 0 {
			return slices.Min(ports)
		}
	}
	for _, ports := range [][]int32{http, all} {
		if len(ports) > 0 && slices.Min(ports) == slices.Max(ports) {
			return ports[0]
		}
	}
	return 0
}

// resolveTargetPort returns the port of the pods to which a Service's port leads, or 0.
func resolveTargetPort(pod *corev1.PodSpec, p corev1.ServicePort) int32 {
	if p.TargetPort.Type == intstr.Int {
		if p.TargetPort.IntVal == 0 {
			return p.Port
		}
		return p.TargetPort.IntVal
	}

	for _, c := range pod.Containers {
		for _, port := range c.Ports {
			if port.Name == p.TargetPort.StrVal {
				return port.ContainerPort
			}
		}
	}
	return 0
}

// findListener returns the index of the container that declares a port, or else of the first.
func findListener(pod *corev1.PodSpec, port int32) int {
	return max(0, slices.IndexFunc(pod.Containers, func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool { return p.ContainerPort == port })
	}))
}

// restoreServingDefaults gives a container the drain and the readiness check of its old version,
// where the user wrote none. Fields that do not look like a default were the user's own.
func restoreServingDefaults(workload object.Object, container, written, old reference.Node) {
	if !written.Has("readinessProbe") {
		container.Remove("readinessProbe")

		probe := old.Get("readinessProbe")
		isDefault := len(probe.Keys()) == 2 && probe.Has("tcpSocket") && probe.Text("periodSeconds") == readinessPeriod
		if isDefault && !skipsDefault(workload, defaultReadiness) {
			setMember(container, "readinessProbe", probe.Value)
		}
	}

	if !written.Has("lifecycle.preStop") {
		const sleep = "lifecycle.preStop.sleep.seconds"
		isDefault := old.Has(sleep) && (readInteger(old, sleep) <= drainSeconds || old.Text(sleep) == container.Text(sleep))

		container.Get("lifecycle").Remove("preStop")
		if !written.Has("lifecycle") {
			container.Remove("lifecycle")
		}

		if isDefault && !skipsDefault(workload, defaultDrain) {
			setMember(container.EnsureMap("lifecycle"), "preStop", old.Get("lifecycle.preStop").Value)
		}
	}
}

// setMember sets a member of a map in a decoded document. The checks report what is no map.
func setMember(n reference.Node, name string, value any) {
	if members, isMap := n.Value.(map[string]any); isMap {
		members[name] = value
	}
}
