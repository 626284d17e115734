// Package cutoff finds the known callers that a change of NetworkPolicies cuts off on
// Kubernetes. A caller is known from a route, a monitor, a Dependency of another release,
// or an Observation.
//
// It compares two states and reads no cluster. A caller is cut off only if the later state
// is certain to deny it; any doubt is a warning.
package cutoff

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/object"
)

// CutOff is a known caller that loses a connection.
type CutOff struct {
	// Caller is the workload that connects, or the object that makes something connect.
	Caller string `json:"caller"`
	// Target is the Service, workload or host that it connects to, with the port.
	Target string `json:"target"`
	// Evidence says how the connection is known, unless Caller does.
	Evidence string `json:"evidence,omitempty"`
	// Hint says how to keep the connection.
	Hint string `json:"hint"`
}

// String returns the caller, the target and the evidence.
func (c CutOff) String() string {
	text := c.Caller + " from " + c.Target
	if c.Evidence != "" {
		text += " (" + c.Evidence + ")"
	}
	return text
}

// State is a cluster before or after a change.
type State struct {
	// Objects has the workloads, Services and policies, and the objects that name callers.
	Objects map[object.Key]object.Object
	// Policies evaluates all NetworkPolicies of Objects, and Outlook resolves its Services.
	Policies *access.AdditivePolicies
	Outlook  *access.Outlook
	// Declared are the connections that generated policies of any release were compiled from.
	Declared []access.Connection
}

// Change is what Find examines.
type Change struct {
	Before, After State
	Hooks         Hooks
	// IsOwn reports whether an object belongs to the release that changes.
	IsOwn func(object.Key) bool
	// SeesWorkloads reports whether the states have all workloads of a namespace.
	SeesWorkloads func(namespace string) bool
}

type finder struct {
	Change
	cutOffs  []CutOff
	warnings []string
}

// Find returns the callers that the change cuts off, and warnings about those that it may
// cut off or that are new and get no access.
func Find(c Change) (_ []CutOff, warnings []string) {
	f := &finder{Change: c}
	for _, o := range c.After.Objects {
		f.checkRoute(o)
		f.checkMonitor(o)
		f.checkObservation(o)
	}
	f.checkDependencies()

	slices.SortFunc(f.cutOffs, func(a, b CutOff) int {
		return cmp.Or(strings.Compare(a.Caller, b.Caller), strings.Compare(a.Target, b.Target), strings.Compare(a.Evidence, b.Evidence))
	})
	slices.Sort(f.warnings)

	isSame := func(a, b CutOff) bool { return a.Caller == b.Caller && a.Target == b.Target }
	return slices.CompactFunc(f.cutOffs, isSame), slices.Compact(f.warnings)
}

// record compares the verdicts about a connection. was is empty if it did not exist.
func (f *finder) record(c CutOff, was, is access.Verdict) {
	switch {
	case is == access.Allow || was == access.Deny || was == is:
	case is == access.Deny && was != "":
		f.cutOffs = append(f.cutOffs, c)
	case is == access.Deny:
		f.warn("%s gets no access to %s; %s", c.Caller, c.Target, c.Hint)
	case was == access.Allow:
		f.warn("it is unknown whether the plan cuts off %s; to be sure that it does not, %s", c, c.Hint)
	}
}

func (f *finder) warn(format string, args ...any) {
	f.warnings = append(f.warnings, fmt.Sprintf(format, args...))
}

func formatWorkload(k object.Key) string { return k.Namespace + "/" + k.Kind + "/" + k.Name }

func formatPort(name string, port int32, protocol string) string {
	return strings.TrimSuffix(fmt.Sprintf("%s:%d/%s", name, port, protocol), "/TCP")
}

// nameTarget returns an endpoint as kubernetes.callers spells it.
func nameTarget(e access.Connection) string {
	if e.Service.Name != "" {
		return fmt.Sprintf("%s/%s:%d", e.Service.Namespace, e.Service.Name, e.Port)
	}
	return formatPort(formatWorkload(e.Backend), e.TargetPort, e.Protocol)
}

// combine returns the verdict about all of several endpoints: the least permissive one.
func combine(v, w access.Verdict) access.Verdict {
	if v == access.Deny || v == access.Unknown && w == access.Allow {
		return v
	}
	return w
}

// compareEndpoints records each port of an object's endpoints. evaluate returns the verdict
// about one endpoint in a state.
func (f *finder) compareEndpoints(c CutOff, before, after []access.Connection, evaluate func(State, access.Connection) access.Verdict) {
	was := map[string]access.Verdict{}
	for _, e := range before {
		if v := evaluate(f.Before, e); was[nameTarget(e)] == "" || was[nameTarget(e)] == access.Deny || v == access.Allow {
			was[nameTarget(e)] = v
		}
	}

	is := map[string]access.Verdict{}
	for _, e := range after {
		if f.IsOwn(e.Backend) {
			is[nameTarget(e)] = combine(is[nameTarget(e)], evaluate(f.After, e))
		}
	}

	for target, verdict := range is {
		c.Target = target
		f.record(c, was[target], verdict)
	}
}

// recordVanished records the ports of the release that a caller reached, and that lead to
// no workload afterwards.
func (f *finder) recordVanished(c CutOff, before, after []access.Connection, evaluate func(State, access.Connection) access.Verdict) {
	for _, e := range before {
		// A caller that names the port follows it to its new number.
		remains := slices.ContainsFunc(after, func(next access.Connection) bool {
			return next.Service == e.Service && (next.Port == e.Port || next.PortName != "" && next.PortName == e.PortName)
		})

		if !remains && f.IsOwn(e.Backend) && evaluate(f.Before, e) != access.Deny {
			c.Target = nameTarget(e)
			c.Hint = "leave the Service, its port and its pods in place until the caller has moved"
			f.cutOffs = append(f.cutOffs, c)
		}
	}
}
