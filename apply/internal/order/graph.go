package order

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// graph has a node for each change and each hook. It has what all steps of Compute share.
type graph struct {
	Input
	// isEnforced says that the cluster has a rule for each Dependency, before and after the apply.
	isEnforced bool
	nodes      []*node
	hooks      []*node
	byKey      map[object.Key]*node
	// workloads are the nodes that have pods, and byLabel indexes their versions.
	workloads []*node
	byLabel   map[label][]*version
	// services has the Services of the release, and serviceList has them in the order of the plan.
	services    map[object.Key]*service
	serviceList []*service
	// callers has the calls of running nodes, by the Service that they go to.
	callers map[object.Key][]call
	// servicesOf caches listServicesOf.
	servicesOf map[*node][]object.Key

	interruptions []Interruption
	warnings      []string
}

// node is an object with what follows from its live and its desired form.
type node struct {
	Change
	// running are the versions of a workload's pods, and next is the desired version, or nil.
	running []*version
	next    *version
	// liveCalls are the calls of the running versions, and nextCalls the calls of the desired version.
	liveCalls, nextCalls []call
	// possibleCalls and permittedCalls are what a chart allows the running and the desired version
	// beyond those. Old pods keep that, but it implies no order, and its loss is no interruption.
	possibleCalls, permittedCalls []call
	// isRoute marks a route, and hosts has its desired host names.
	isRoute bool
	hosts   []string
	// attached are the objects that exist for a workload alone, such as its Dependencies.
	attached []*node
	// isRebound says that the server restarts a workload, because its Dependencies' variables change.
	isRebound bool
	// isCopied says that an access rule is in Result.Copied, and isUnbound that it is in
	// Result.Deferred with IsUnbound.
	isCopied, isUnbound bool
	isPrepared          bool

	edges []edge
	stage int
}

func buildGraph(in Input) *graph {
	g := &graph{
		Input: in, byKey: make(map[object.Key]*node, len(in.Changes)), byLabel: map[label][]*version{},
		services: map[object.Key]*service{}, callers: map[object.Key][]call{},
	}
	for _, c := range in.Changes {
		n := &node{Change: c, isRoute: reference.IsRoute(c.Key), hosts: reference.ListRouteHosts(c.Desired)}
		g.nodes = append(g.nodes, n)
		g.byKey[c.Key] = n
	}
	for _, doc := range in.Hooks {
		n := &node{Key: doc.Key(), Desired: doc, IsWritten: true}
		g.hooks = append(g.hooks, n)
		g.byKey[n.Key] = n
	}

	wasEnforced := slices.ContainsFunc(g.nodes, func(n *node) bool { return lower.IsPolicy(n.Live) && !lower.IsRolloutPolicy(n.Live) })
	staysEnforced := slices.ContainsFunc(g.nodes, func(n *node) bool { return lower.IsDefaultPolicy(n.Desired) })
	g.isEnforced = !in.IsKubernetes || wasEnforced && staysEnforced

	g.addVersions()
	g.addServices()
	g.addCalls()
	return g
}

func (n *node) is(kind api.Kind) bool { return n.Key.Kind == kind.Kind && n.Key.Group == kind.Group }

func (n *node) isDeleted() bool { return n.IsWritten && n.Desired.IsZero() }

func (n *node) isCreated() bool { return n.IsWritten && n.Live.IsZero() }

// isNew reports whether no revision has an object yet. An earlier attempt may have created it.
func (n *node) isNew() bool {
	return !n.Desired.IsZero() && (n.Live.IsZero() || n.Recorded.IsZero() && n.IsFromAttempt)
}

// isRestarted reports whether only its variables give a workload new pods.
func (n *node) isRestarted() bool { return n.isRebound && !n.ReplacesPods && !n.isDeleted() }

// listKeys returns the keys of the nodes for which a condition holds.
func listKeys(nodes []*node, holds func(*node) bool) (keys []object.Key) {
	for _, n := range nodes {
		if holds(n) {
			keys = append(keys, n.Key)
		}
	}
	return keys
}

func (g *graph) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(g.warnings, text) {
		g.warnings = append(g.warnings, text)
	}
}

// listSurroundings returns the surrounding objects of a kind in a namespace.
func (g *graph) listSurroundings(kind api.Kind, namespace string) (objects []object.Object) {
	for _, o := range g.Surroundings {
		if kind.Is(o) && o.Namespace() == namespace {
			objects = append(objects, o)
		}
	}
	return objects
}

// decode returns nil unless o, which may be zero, is a valid object of the kind.
func decode[T any](kind api.Kind, o object.Object) *T {
	if o.IsZero() || !kind.Is(o) {
		return nil
	}

	typed, err := api.Decode[T](o)
	if err != nil {
		return nil
	}
	return typed
}

// FindConsumer returns the workload for which o, a Dependency or an object generated from
// one, exists. For any other object it returns the zero Key.
func FindConsumer(o object.Object) object.Key {
	if o.IsZero() {
		return object.Key{}
	}
	if d := decode[api.Dependency](api.DependencyKind, o); d != nil {
		return access.ConsumerKey(d)
	}

	if consumer := o.Meta().Annotations[lower.AnnotationConsumer]; consumer != "" {
		return lower.ParseConsumer(consumer)
	}
	return object.Key{}
}
