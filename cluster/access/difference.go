package access

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Snapshot is a state with its connections.
type Snapshot struct {
	State       State
	Connections []Connection
}

// Difference is a connection that only one of two snapshots permits.
type Difference struct {
	Connection
	// Indirect says that the other snapshot declares it too, with consent.
	Indirect bool
	// Partial says that its declaration also has connections that are denied.
	Partial bool
	// BlockedBy names the NetworkPolicies that deny it in the other snapshot.
	BlockedBy string
}

// route is a consumer's use of a Service, a host or a class.
type route struct {
	namespace, consumer string
	service, backend    object.Key
	external, class     string
}

func (c Connection) findRoute() route {
	r := route{namespace: c.Namespace, consumer: c.Consumer, external: c.External, class: c.Class}
	if c.External == "" {
		r.service = c.Service
	}
	return r
}

// identity is equal for connections that permit the same packets, however they are declared.
type identity struct {
	route
	port     int32
	protocol string
	declared string
	endPort  int32
	// uncertain keeps what a custom policy may allow apart from what is allowed.
	uncertain bool
}

func (c Connection) identify() identity {
	switch {
	case c.Presumed:
		r := c.findRoute()
		r.backend = c.Backend
		return identity{route: r, port: c.TargetPort, protocol: c.Protocol, declared: string(c.Declared)}
	case c.Backend.Name != "":
		return identity{namespace: c.Namespace, consumer: c.Consumer, backend: c.Backend, port: c.TargetPort, protocol: c.Protocol,
			endPort: c.findTargetPorts().last, uncertain: c.OpenedBy != "" && c.Verdict == Unknown}
	case c.Port != 0 || c.External != "":
		return identity{route: c.findRoute(), port: c.Port, protocol: c.Protocol}
	}
	return identity{route: c.findRoute(), declared: string(c.Declared)}
}

// covers reports whether c declares the port of another connection on its route.
func (c Connection) covers(other Connection) bool {
	if c.External != "" {
		return c.identify() == other.identify()
	}
	sameProtocol := c.Protocol == other.Protocol || c.Protocol == "" || other.Protocol == ""
	return c.Declared == "" || c.Declared == other.Declared || sameProtocol && (other.HasPort(c.Declared) || c.HasPort(other.Declared))
}

// findScope returns a key that a connection shares with all that may contain it.
func (c Connection) findScope() route {
	if c.Admitted {
		return route{backend: c.Backend}
	}
	return route{namespace: c.Namespace, consumer: c.Consumer, backend: c.Backend}
}

// contains reports whether c permits every packet of another connection in its scope.
func (c Connection) contains(other Connection) bool {
	if c.External != "" && other.External != "" {
		outer, _ := netip.ParsePrefix(c.External)
		inner, _ := netip.ParsePrefix(other.External)
		hasAddresses := c.External == other.External || !other.IsAPI() && outer.Contains(inner.Addr()) && outer.Bits() <= inner.Bits()
		return hasAddresses && c.Protocol == other.Protocol && (c.Port == 0 || c.Port == other.Port)
	}
	_, name, _ := strings.Cut(other.Consumer, "/")
	return c.Backend.Name != "" && (c.Namespace == "*" || c.Namespace == other.Namespace) &&
		(c.Consumer == "*" || c.Consumer == other.Consumer || c.Consumer == name) && c.findTargetPorts().contains(other.findTargetPorts())
}

// Subtract returns the connections that s permits and other does not. An unknown
// verdict counts as permitted. Connections are the same if they have the same consumer,
// backend and target port, whichever Service or Dependency they go through. One that lies
// within a wider range of addresses, ports or consumers in other is permitted there.
//
// A connection without a known backend is returned only if other does not declare it.
// Its backends are differences of their own when they appear.
func (s Snapshot) Subtract(other Snapshot) (differences []Difference) {
	permitted, blocked, routes := map[identity]bool{}, map[identity]string{}, map[route][]Connection{}
	wide := map[route][]Connection{}
	for _, c := range other.Connections {
		id := c.identify()
		mayCoverOthers := c.Admitted || c.OpenedBy != "" || c.External != "" || c.Declared == api.AnyPort
		if c.Verdict == Allow && mayCoverOthers && !other.lacksConsumer(c, s) {
			wide[c.findScope()] = append(wide[c.findScope()], c)
		}
		// A declaration may wait for its consumer, and takes effect when that appears.
		permitted[id] = permitted[id] || c.Verdict != Deny && (c.Backend.Name == "" && c.External == "" || !other.lacksConsumer(c, s))
		if c.ClosedBy != "" {
			blocked[id] = c.ClosedBy
		}
		if !c.Refused && c.OpenedBy == "" {
			routes[c.findRoute()] = append(routes[c.findRoute()], c)
		}
	}
	partial := map[object.Key]bool{}
	for _, c := range s.Connections {
		partial[c.Source] = partial[c.Source] || c.Verdict == Deny
	}
	for _, c := range s.Connections {
		id := c.identify()
		if c.Verdict == Deny || permitted[id] || slices.ContainsFunc(wide[c.findScope()], func(x Connection) bool { return x.contains(c) }) {
			continue
		}
		indirect := c.OpenedBy != "" || c.Presumed || slices.ContainsFunc(routes[c.findRoute()], func(x Connection) bool { return x.covers(c) })
		if indirect && c.Backend.Name == "" && c.External == "" || s.lacksConsumer(c, other) {
			continue
		}
		permitted[id] = true
		if byName := c; c.Presumed { // the port's number stands for its name
			byName.Declared = api.PortName(c.PortName)
			permitted[byName.identify()] = true
		}
		differences = append(differences, Difference{c, indirect, partial[c.Source], blocked[id]})
	}
	return differences
}

// lacksConsumer reports whether only other has the consumer of c. One that neither has
// may be a hook, or in documents that are not being compared.
func (s Snapshot) lacksConsumer(c Connection, other Snapshot) bool {
	_, here := s.State.Get(c.FindConsumer())
	_, there := other.State.Get(c.FindConsumer())
	return !here && there
}
