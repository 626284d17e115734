package liveaccess

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// NoteEnforcement accompanies every list of Dependencies.
const NoteEnforcement = "on Kubernetes, Dependencies are read from the generated policies; a release that does not enforce them has none"

// The states of a Use.
const (
	Used    = "used"
	Unused  = "unused"
	Denied  = "denied"
	Unknown = "unknown"
)

// Dependency is a Dependency as its generated policy records it.
type Dependency struct {
	Namespace, Name string
	// Consumer is "Kind/name".
	Consumer string
	Policy   object.Object
	// Connections is not empty. Their verdicts are those of all live policies.
	Connections []access.Connection

	records []Record // the consumer's outgoing ones
}

func (s *State) collectDependencies() (list []Dependency) {
	byPolicy := map[object.Key][]access.Connection{}
	for _, c := range s.Declared {
		if !c.Admitted && s.isInScope(c.Source.Namespace) && c.Namespace == c.Source.Namespace {
			byPolicy[c.Source] = append(byPolicy[c.Source], s.evaluateDeclared(c))
		}
	}

	records := map[string][]Record{}
	for _, r := range s.Records {
		if consumer := r.Namespace + "/" + r.FormatWorkload(); !r.IsIncoming {
			records[consumer] = append(records[consumer], r)
		}
	}

	for key := range maps.Keys(byPolicy) {
		name := diagnose.FindDependencyName(s.Objects[key])
		if name == "" {
			continue
		}
		connections := dropUnnamedPorts(byPolicy[key])
		consumer := connections[0].Consumer
		list = append(list, Dependency{key.Namespace, name, consumer, s.Objects[key], connections, records[key.Namespace+"/"+consumer]})
	}

	slices.SortFunc(list, func(a, b Dependency) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	return list
}

// dropUnnamedPorts removes the pod ports that repeat the declared ports of an unreadable Service.
func dropUnnamedPorts(connections []access.Connection) []access.Connection {
	if !slices.ContainsFunc(connections, func(c access.Connection) bool { return c.Declared != "" }) {
		return connections
	}
	return slices.DeleteFunc(connections, func(c access.Connection) bool { return c.Declared == "" && c.Port == 0 })
}

// evaluateDeclared sets the verdict of a connection that its consumer's policy allows.
func (s *State) evaluateDeclared(c access.Connection) access.Connection {
	if verdict, reason := s.CheckService(c); reason != "" {
		c.Verdict, c.Reason = verdict, reason
		return c
	}

	switch {
	case c.External != "":
		c.Verdict, c.Reason = access.Allow, ""
	case !s.CanRead(c.Service.Namespace):
		c.Verdict = access.Unknown
		c.Reason = "you may not read namespace " + c.Service.Namespace + ", whose policies must admit it too"
	case c.Backend.Name != "" && c.TargetPort != 0:
		c.Verdict, c.Reason = s.EvaluatePort(c.FindConsumer(), c.Backend, c.TargetPort, c.Protocol)
	case c.Verdict != access.Deny:
		c.Verdict, c.Reason = access.Allow, "no workload is known behind its Service"
	}
	return c
}

// EvaluatePort returns what all policies say of a port of a workload's pods, and why if
// they do not allow it.
func (s *State) EvaluatePort(consumer, backend object.Key, port int32, protocol string) (access.Verdict, string) {
	connections, isKnown := s.Policies.Connect(consumer, backend)
	if !isKnown {
		return access.Unknown, "one of the two workloads does not exist"
	}

	connections = slices.DeleteFunc(connections, func(c access.Connection) bool { return !c.HasTargetPort(port, protocol) })
	if slices.ContainsFunc(connections, func(c access.Connection) bool { return c.Verdict == access.Allow }) {
		return access.Allow, ""
	}
	if len(connections) > 0 {
		return access.Unknown, connections[0].Reason
	}

	obstacle := s.Policies.FindObstacle(consumer, backend, port, protocol)
	if obstacle == nil {
		return access.Deny, "the NetworkPolicies do not allow it"
	}
	direction := "from"
	if obstacle.Workload == backend {
		direction = "to"
	}
	end := obstacle.Workload
	return access.Deny, fmt.Sprintf("the NetworkPolicies for connections %s %s/%s/%s do not allow it: %s",
		direction, end.Namespace, end.Kind, end.Name, strings.Join(obstacle.Policies, ", "))
}

// FormatTarget returns the target of a connection as "namespace/service:port" or "host:port".
func FormatTarget(c access.Connection) string {
	name := cmp.Or(c.External, c.Service.Namespace+"/"+c.Service.Name)
	if c.Port != 0 {
		return api.FormatDestination(name, c.Port, c.Protocol)
	}
	return strings.TrimSuffix(name+":"+string(c.Declared), ":")
}

// SummarizeVerdicts returns the least permissive verdict of some connections, with its reason.
func SummarizeVerdicts(connections []access.Connection) (access.Verdict, string) {
	for _, v := range []access.Verdict{access.Deny, access.Unknown} {
		if i := slices.IndexFunc(connections, func(c access.Connection) bool { return c.Verdict == v }); i >= 0 {
			return v, connections[i].Reason
		}
	}
	return access.Allow, ""
}

// Use is what the Observations say of declared connections.
type Use struct {
	// State is Used, Unused, Denied or Unknown.
	State string
	// Answered counts the connections that were accepted.
	Answered int64
	// Last is the time of the last attempt or open socket.
	Last time.Time
	// Since begins the period for which a missing record is evidence. It is zero without one.
	Since time.Time
}

// MeasureUse sums up the records of some of a Dependency's connections.
func (s *State) MeasureUse(d Dependency, connections []access.Connection) Use {
	var use Use
	isAmbiguous := false
	for _, r := range d.records {
		possibly, certainly := matchAny(connections, r)
		isAmbiguous = isAmbiguous || possibly
		if !certainly {
			continue
		}
		use.Answered += r.Answered
		if r.LastSeen.After(use.Last) {
			use.Last = r.LastSeen.UTC()
		}
	}

	if c := s.FindCoverage(d.Namespace); c.IsComplete() && !slices.Contains(c.UnobservedWorkloads, d.Consumer) {
		created, _ := time.Parse(time.RFC3339, d.Policy.Meta().CreationTimestamp)
		use.Since = slices.MaxFunc([]time.Time{c.Since, created, s.Now.Add(-api.ObservationRetention)}, time.Time.Compare).UTC()
	}

	switch {
	case !slices.ContainsFunc(connections, func(c access.Connection) bool { return c.Verdict != access.Deny }):
		use.State = Denied
	case !use.Last.IsZero():
		use.State = Used
	case use.Since.IsZero() || isAmbiguous:
		use.State = Unknown
	default:
		use.State = Unused
	}
	return use
}

func matchAny(connections []access.Connection, r Record) (possibly, certainly bool) {
	for _, c := range connections {
		matches, isCertain := c.MatchesObserved(r.ObservedConnection)
		possibly = possibly || matches
		certainly = certainly || matches && isCertain
	}
	return possibly, certainly
}

// Rebuild returns the Dependency as an object, without the fields that its policy does not
// record. An instance of a class appears as its Service.
func (d Dependency) Rebuild() (object.Object, error) {
	policy, err := api.Decode[metav1.PartialObjectMetadata](d.Policy)
	if err != nil {
		return object.Object{}, err
	}

	rebuilt := &api.Dependency{
		Namespace: d.Namespace, Name: d.Name, Labels: policy.Labels, CreationTimestamp: policy.CreationTimestamp}
	rebuilt.Spec.Consumer.Kind, rebuilt.Spec.Consumer.Name, _ = strings.Cut(d.Consumer, "/")
	rebuilt.Spec.Target = d.rebuildTarget()

	verdict, reason := SummarizeVerdicts(d.Connections)
	rebuilt.Status.Phase = map[access.Verdict]string{access.Allow: "Allowed", access.Deny: access.Denied, access.Unknown: "Unknown"}[verdict]
	rebuilt.Status.Conditions = []metav1.Condition{{
		Type:    "Allowed",
		Status:  map[access.Verdict]metav1.ConditionStatus{access.Allow: metav1.ConditionTrue, access.Deny: metav1.ConditionFalse, access.Unknown: metav1.ConditionUnknown}[verdict],
		Reason:  rebuilt.Status.Phase,
		Message: reason,
	}}
	return api.Encode(api.DependencyKind, rebuilt)
}

func (d Dependency) rebuildTarget() api.DependencyTarget {
	first := d.Connections[0]
	if first.External == "" {
		service := &api.ServiceTarget{Namespace: first.Service.Namespace, Name: first.Service.Name}
		for _, c := range d.Connections {
			if c.Declared != "" && !slices.Contains(service.Ports, c.Declared) {
				service.Ports = append(service.Ports, c.Declared)
			}
		}
		return api.DependencyTarget{Service: service}
	}

	external := &api.ExternalTarget{Host: first.External, Protocol: first.Protocol}
	if strings.Contains(first.External, "/") {
		external = &api.ExternalTarget{CIDR: first.External, Protocol: first.Protocol}
	}
	for _, c := range d.Connections {
		if c.Port != 0 && !slices.Contains(external.Ports, c.Port) {
			external.Ports = append(external.Ports, c.Port)
		}
	}
	external.AllPorts = len(external.Ports) == 0
	return api.DependencyTarget{External: external}
}
