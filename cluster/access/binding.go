package access

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/binding"
	"github.com/writ-dev/writ/cluster/object"
)

// Binding is what the pods of a Dependency's consumer are told.
type Binding struct {
	// Files are the entries in the binding's directory, and Variables the environment.
	Files, Variables map[string]binding.Value
	// Unknown says why the values are not final, such as a Service that does not exist.
	Unknown string
}

// unknownPart stands for a host or a port that will exist, so that the rest can be checked.
const unknownPart = "0"

// DescribeBinding composes the files and variables of a Dependency. A ServiceClass that s
// lacks has the code api.CodeNotFound.
func DescribeBinding(s Getter, d *api.Dependency) (Binding, []api.Problem) {
	address, unknown := findAddress(s, d)
	entries, problem := listEntries(s, d, address)
	if problem != nil {
		return Binding{}, []api.Problem{*problem}
	}

	b := Binding{Unknown: unknown}
	if d.Spec.HasBindingFiles() {
		b.Files = entries.List()
	}

	var problems []api.Problem
	b.Variables, problems = entries.ComposeVariables(d.Spec.ListVariables())
	return b, problems
}

func listEntries(s Getter, d *api.Dependency, address binding.Address) (*binding.Entries, *api.Problem) {
	name := d.Spec.NameClass()
	if name == "" {
		return binding.ForAddress(address), nil
	}

	class := Find[api.ServiceClass](s, api.ServiceClassKind.Key("", name))
	switch {
	case class == nil:
		return nil, &api.Problem{Code: api.CodeNotFound, Path: ".spec.target", Hint: hintClasses, Message: "ServiceClass " + name + " does not exist"}
	case d.Spec.Binding != nil:
		return binding.ForExisting(class, d.Spec.Binding, address)
	}
	return binding.ForInstance(class, address)
}

// findAddress returns where a Dependency leads, and why that is not final, if so.
func findAddress(s Getter, d *api.Dependency) (_ binding.Address, unknown string) {
	if external := d.Spec.Target.External; external != nil {
		return describeExternal(external), ""
	}

	target := d.TargetService()
	if target == nil {
		return binding.Address{Host: unknownPart, Port: unknownPart}, "no instance is chosen"
	}

	k := api.Service.Key(cmp.Or(target.Namespace, d.Namespace), target.Name)
	address := binding.Address{Host: k.Name + "." + k.Namespace + ".svc.cluster.local", Provider: k.Namespace + "/" + k.Name, Scheme: "http"}
	if len(target.Ports) > 1 {
		return address, ""
	}

	service := Find[corev1.Service](s, k)
	ports := listKnownPorts(service, target.Ports)
	switch {
	case len(ports) == 1, len(ports) > 1 && (d.Spec.Target.Class != "" || len(target.Ports) == 1):
		address.Port = strconv.Itoa(int(ports[0].Port))
		address.Scheme = chooseScheme(ports[0])
	case service == nil:
		address.Port = unknownPart
		unknown = "Service " + address.Provider + " does not exist"
	case len(target.Ports) == 1:
		address.Port = unknownPart
		unknown = fmt.Sprintf("the number of port %s of Service %s is not known", target.Ports[0], address.Provider)
	}
	return address, unknown
}

// listKnownPorts returns the wanted ports of a Service, which may be nil, that have a number.
func listKnownPorts(service *corev1.Service, want []api.PortName) (ports []corev1.ServicePort) {
	if service != nil {
		ports = slices.DeleteFunc(SelectPorts(service, want), func(p corev1.ServicePort) bool {
			return p.Port == 0 || len(want) == 0 && IsRetiringPort(p)
		})
	}
	if len(ports) > 0 || len(want) == 0 {
		return ports
	}

	if number, err := strconv.ParseUint(string(want[0]), 10, 16); err == nil {
		return []corev1.ServicePort{{Port: int32(number)}}
	}
	return nil
}

func describeExternal(t *api.ExternalTarget) (address binding.Address) {
	if prefix, err := netip.ParsePrefix(t.CIDR); err == nil && prefix.IsSingleIP() {
		address.Host = prefix.Addr().String()
	} else if !strings.HasPrefix(t.Host, "*") {
		address.Host = t.Host
	}
	address.Provider = address.Host

	if len(t.Ports) == 1 {
		address.Port = strconv.Itoa(int(t.Ports[0]))
		address.Scheme = chooseScheme(corev1.ServicePort{Port: t.Ports[0]})
	}
	return address
}

// schemes are those that a port's appProtocol or name can select.
var schemes = []string{"amqp", "amqps", "grpc", "http", "https", "mongodb", "mqtt", "mysql", "nats", "postgres", "postgresql", "redis", "rediss", "smtp", "ws", "wss"}

// schemesByPort are those that a well-known number selects.
var schemesByPort = map[int32]string{443: "https", 3306: "mysql", 4222: "nats", 5432: "postgresql", 5672: "amqp", 6379: "redis", 8443: "https", 27017: "mongodb"}

func chooseScheme(port corev1.ServicePort) string {
	if port.AppProtocol != nil && slices.Contains(schemes, *port.AppProtocol) {
		return *port.AppProtocol
	}
	if prefix, _, _ := strings.Cut(port.Name, "-"); slices.Contains(schemes, prefix) {
		return prefix
	}
	return cmp.Or(schemesByPort[port.Port], "http")
}

// checkBinding applies the rules for the files and variables of a Dependency.
func checkBinding(s State, d *api.Dependency) (problems []api.Problem) {
	if !d.Spec.HasBindingFiles() && !d.Spec.HasVariables() {
		return nil
	}

	_, problems = DescribeBinding(s, d)
	if d.Spec.Target.Class != "" { // checkClass reports a missing class
		problems = slices.DeleteFunc(problems, func(p api.Problem) bool { return p.Code == api.CodeNotFound })
	}

	for _, other := range ListDependenciesOf(s, d.Namespace, d.Spec.Consumer) {
		if other.Name != d.Name && d.Spec.HasBindingFiles() && other.Spec.HasBindingFiles() && NameBinding(other) == NameBinding(d) {
			problems = append(problems, api.Problem{Code: api.CodeInvalid, Path: ".spec.bindingName", Hint: "rename one", Message: "Dependency " + other.Name + " has the same binding name"})
		}
	}
	return append(problems, reportSetVariables(d, listSetVariables(s, d))...)
}

// CheckSharedVariables reports the variables of a Dependency that another one of its
// consumer sets too. It is for documents: a cluster has both while one is renamed.
func CheckSharedVariables(s State, d *api.Dependency) []api.Problem {
	if !d.Spec.HasVariables() {
		return nil
	}

	setters := map[string]string{}
	for _, other := range ListDependenciesOf(s, d.Namespace, d.Spec.Consumer) {
		for name := range other.Spec.ListVariables() {
			if other.Name != d.Name {
				setters[name] = "Dependency " + other.Name
			}
		}
	}
	return reportSetVariables(d, setters)
}

func reportSetVariables(d *api.Dependency, setters map[string]string) (problems []api.Problem) {
	for _, name := range slices.Sorted(maps.Keys(d.Spec.ListVariables())) {
		if setters[name] != "" {
			problems = append(problems, api.Problem{Code: api.CodeBinding, Path: api.FieldPath(".spec.env", name), Hint: "remove one of them", Message: setters[name] + " sets " + name + " too"})
		}
	}
	return problems
}

// listSetVariables says which container of a Dependency's consumer sets each variable.
func listSetVariables(s Getter, d *api.Dependency) map[string]string {
	setters := map[string]string{}
	consumer, ok := s.Get(ConsumerKey(d))
	if !ok || isFinishedHook(consumer) {
		return setters
	}

	if template, _ := api.PodTemplate(consumer); template != nil {
		for _, c := range slices.Concat(template.Spec.InitContainers, template.Spec.Containers) {
			for _, v := range c.Env {
				setters[v.Name] = "container " + c.Name
			}
		}
	}
	return setters
}

// isFinishedHook reports whether o is the Job of an earlier apply, which the next run of its hook replaces.
func isFinishedHook(o object.Object) bool {
	if !api.Job.Is(o) || o.Meta().Annotations[api.AnnotationHookRun] == "" {
		return false
	}

	job, err := api.Decode[batchv1.Job](o)
	return err == nil && slices.ContainsFunc(job.Status.Conditions, func(c batchv1.JobCondition) bool {
		return c.Status == corev1.ConditionTrue && (c.Type == batchv1.JobComplete || c.Type == batchv1.JobFailed)
	})
}
