package cutoff

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// monitorKind says what a kind selects, and where it lists the ports.
type monitorKind struct {
	selectsServices bool
	endpoints       string
	// addresses is the path of fixed targets, for a kind that selects nothing.
	addresses string
}

var monitorKinds = map[string]monitorKind{
	"ServiceMonitor.monitoring.coreos.com":           {selectsServices: true, endpoints: "spec.endpoints"},
	"PodMonitor.monitoring.coreos.com":               {endpoints: "spec.podMetricsEndpoints"},
	"ServiceMonitor.azmonitoring.coreos.com":         {selectsServices: true, endpoints: "spec.endpoints"},
	"PodMonitor.azmonitoring.coreos.com":             {endpoints: "spec.podMetricsEndpoints"},
	"VMServiceScrape.operator.victoriametrics.com":   {selectsServices: true, endpoints: "spec.endpoints"},
	"VMPodScrape.operator.victoriametrics.com":       {endpoints: "spec.podMetricsEndpoints"},
	"Probe.monitoring.coreos.com":                    {addresses: "spec.prober.url"},
	"ScrapeConfig.monitoring.coreos.com":             {addresses: "spec.staticConfigs.targets"},
	"PodMonitoring.monitoring.googleapis.com":        {endpoints: "spec.endpoints"},
	"ClusterPodMonitoring.monitoring.googleapis.com": {endpoints: "spec.endpoints"},
}

const (
	annotationScrape     = "prometheus.io/scrape"
	annotationScrapePort = "prometheus.io/port"
)

// checkMonitor covers the objects that make a metrics server scrape pods.
func (f *finder) checkMonitor(o object.Object) {
	c := CutOff{Caller: o.Key().String(), Hint: "name its server's pods as the entry scraper of kubernetes.callers, or declare the workload's metrics"}
	evaluate := func(s State, e access.Connection) access.Verdict { return f.evaluateAudience(s, e, lower.Scrapers) }

	if kind, ok := monitorKinds[reference.FormatKind(o.Key())]; ok {
		f.compareEndpoints(c, kind.listScraped(f.Before, f.Before.Objects[o.Key()]), kind.listScraped(f.After, o), evaluate)
		return
	}

	// Charts set the annotation whether or not anything reads it, so it is no evidence of a caller.
	for _, e := range listAnnotated(f.After, o) {
		wasOpen := !f.Before.Objects[e.Backend].IsZero() && evaluate(f.Before, e) == access.Allow
		if f.IsOwn(e.Backend) && wasOpen && evaluate(f.After, e) == access.Deny {
			f.warn("%s has the annotation %s, and a scraper that follows it loses %s; %s", o.Key(), annotationScrape, nameTarget(e), c.Hint)
		}
	}
}

// listScraped returns the endpoints of a monitor, which may be zero.
func (kind monitorKind) listScraped(s State, monitor object.Object) (endpoints []access.Connection) {
	if monitor.IsZero() {
		return nil
	}
	root := reference.Node{Value: monitor.Tree()}
	if kind.addresses != "" {
		return listAddressed(s, monitor.Namespace(), root.Texts(kind.addresses))
	}

	selector := parseSelector(monitor)
	namespaces := root.Texts("spec.namespaceSelector.matchNames")
	if len(namespaces) == 0 {
		namespaces = []string{monitor.Namespace()}
	}
	isEverywhere := root.IsTrue("spec.namespaceSelector.any") || monitor.Namespace() == ""

	for k, o := range s.Objects {
		if !isEverywhere && !slices.Contains(namespaces, k.Namespace) {
			continue
		}

		for _, endpoint := range root.Find(kind.endpoints) {
			if kind.selectsServices {
				endpoints = append(endpoints, listServiceScrapes(s, k, selector, endpoint)...)
			} else if template, _ := api.PodTemplate(o); template != nil && selector.Matches(labels.Set(template.Labels)) {
				endpoints = append(endpoints, listPodScrapes(o, cmp.Or(endpoint.Text("port"), endpoint.Text("portNumber"), endpoint.Text("targetPort")))...)
			}
		}
	}
	return endpoints
}

func listAddressed(s State, namespace string, addresses []string) (endpoints []access.Connection) {
	for _, address := range addresses {
		if ref, ok := reference.ParseServiceAddress(namespace, address); ok {
			endpoints = append(endpoints, s.ListReferenced(ref)...)
		}
	}
	return endpoints
}

func parseSelector(monitor object.Object) labels.Selector {
	var spec struct {
		Selector metav1.LabelSelector `json:"selector"`
	}
	if err := json.Unmarshal(monitor.MemberJSON("spec"), &spec); err != nil {
		return labels.Nothing()
	}

	selector, err := metav1.LabelSelectorAsSelector(&spec.Selector)
	if err != nil {
		return labels.Nothing()
	}
	return selector
}

func listServiceScrapes(s State, k object.Key, selector labels.Selector, endpoint reference.Node) (endpoints []access.Connection) {
	service := s.findService(k)
	if service == nil || !selector.Matches(labels.Set(service.Labels)) {
		return nil
	}

	if port := endpoint.Text("port"); port != "" {
		return s.Outlook.ListEndpoints(service, access.SelectPorts(service, []api.PortName{api.PortName(port)}))
	}
	for _, backend := range s.Outlook.ListBackends(k) {
		endpoints = append(endpoints, listPodScrapes(s.Objects[backend], endpoint.Text("targetPort"))...)
	}
	return endpoints
}

// listPodScrapes returns the endpoint for a name or number of a pod's port. Without one, a
// scraper tries each port that the pod declares.
func listPodScrapes(workload object.Object, port string) (endpoints []access.Connection) {
	template, _ := api.PodTemplate(workload)
	add := func(number int32) {
		endpoints = append(endpoints, access.Connection{Backend: workload.Key(), TargetPort: number, Protocol: string(corev1.ProtocolTCP)})
	}

	if port != "" {
		if number, ok := access.FindTargetPort(corev1.ServicePort{TargetPort: intstr.Parse(port)}, &template.Spec); ok {
			add(number)
		}
		return endpoints
	}

	for _, container := range template.Spec.Containers {
		for _, p := range container.Ports {
			if cmp.Or(p.Protocol, corev1.ProtocolTCP) == corev1.ProtocolTCP {
				add(p.ContainerPort)
			}
		}
	}
	return endpoints
}

// listAnnotated returns the endpoints that a Service or a workload's pods ask to have scraped.
func listAnnotated(s State, o object.Object) (endpoints []access.Connection) {
	if template, _ := api.PodTemplate(o); template != nil && template.Annotations[annotationScrape] == "true" {
		return listPodScrapes(o, template.Annotations[annotationScrapePort])
	}

	service := s.findService(o.Key())
	if service == nil || service.Annotations[annotationScrape] != "true" {
		return nil
	}
	port := service.Annotations[annotationScrapePort]
	if port == "" {
		return s.Outlook.ListEndpoints(service, service.Spec.Ports)
	}

	for _, backend := range s.Outlook.ListBackends(o.Key()) {
		endpoints = append(endpoints, listPodScrapes(s.Objects[backend], port)...)
	}
	return endpoints
}

// scraperImage matches the images of the servers that follow monitors.
var scraperImage = regexp.MustCompile(`(^|/)(prometheus|vmagent|alloy|opentelemetry-collector(-contrib|-k8s)?)([:@][^/]*)?$`)

// admitsScraper reports whether an entry of kubernetes.callers is for a metrics server: the
// project calls it that, or its pods run one.
func (s State) admitsScraper(a access.Admission) bool {
	entry := lower.FindCallerName(a.Policy)
	if entry == "scraper" || strings.HasPrefix(entry, "scraper-") {
		return true
	}

	namespace, _ := a.DescribeSource()
	if namespace == "" {
		return false
	}

	for _, workload := range s.Policies.ListAdmitted(a, namespace) {
		template, _ := api.PodTemplate(s.Objects[workload])
		if template != nil && slices.ContainsFunc(template.Spec.Containers, func(c corev1.Container) bool { return scraperImage.MatchString(c.Image) }) {
			return true
		}
	}
	return false
}
