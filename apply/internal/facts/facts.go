// Package facts holds what a plan knows about its target: its version and features, the classes
// and their controllers, the namespaces' meshes and Pod Security levels, DNS, and Prometheus.
//
// A Set reads each fact when it is first asked for, and only once. It describes the cluster
// as it will be after the plan. A fact that the user may not read is unknown, and says why.
// The project's statements fill in what cannot be read, and never overrule what can.
package facts

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/version"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// Fact is a value, or the reason why it is unknown.
type Fact[T any] struct {
	Value T
	// Unknown is empty if the value is known. Otherwise it is a clause such as
	// "you may not list ingressclasses", and Value has only what the plan itself writes.
	Unknown string
}

// IsKnown reports whether the value was read or stated.
func (f Fact[T]) IsKnown() bool { return f.Unknown == "" }

// Source reads a cluster.
type Source struct {
	// IsWrit says that the cluster is Writ's own.
	IsWrit bool
	Get    func(object.Key) (object.Object, error)
	List   func(api.Kind, api.ListOptions) ([]object.Object, error)
	// FindKind returns the kind of an object, and whether the cluster serves it.
	FindKind func(object.Key) (api.Kind, bool, error)
	// ReadVersion is nil unless the client is a RemoteClient.
	ReadVersion func() (version.Info, error)
}

// RemoteClient is a client that can ask its server about itself. A client in the server's
// own process need not be one.
type RemoteClient interface {
	Version(context.Context) (version.Info, error)
}

// Connect returns the Source of a client. It is valid for as long as ctx.
func Connect(ctx context.Context, c api.Client, findKind func(context.Context, object.Key) (api.Kind, bool, error)) *Source {
	source := &Source{
		Get:      func(k object.Key) (object.Object, error) { return c.Get(ctx, k) },
		FindKind: func(k object.Key) (api.Kind, bool, error) { return findKind(ctx, k) },
		List: func(k api.Kind, o api.ListOptions) ([]object.Object, error) {
			list, err := c.List(ctx, k, o)
			if err != nil {
				return nil, err
			}
			return list.Items, nil
		},
	}

	if remote, ok := c.(RemoteClient); ok {
		source.ReadVersion = func() (version.Info, error) { return remote.Version(ctx) }
	}
	return source
}

// Set is the facts of one plan. It is not safe for concurrent use.
type Set struct {
	source *Source
	// Stated has the project's statements.
	Stated render.Facts

	// outcomes replace live objects. A zero object is deleted.
	outcomes map[object.Key]object.Object
	objects  map[object.Key]Fact[object.Object]
	lists    map[listID]listResult
	version  *Fact[version.Info]
	err      error
}

type listID struct {
	kind    string
	options api.ListOptions
}

type listResult struct {
	items []object.Object
	err   error
}

const offline = "no cluster is read"

// New returns an empty Set. Without a source, it knows only what is stated.
func New(source *Source, stated render.Facts) *Set {
	return &Set{
		source: source, Stated: stated,
		outcomes: map[object.Key]object.Object{}, objects: map[object.Key]Fact[object.Object]{}, lists: map[listID]listResult{},
	}
}

// IsOffline reports whether there is no cluster to read.
func (s *Set) IsOffline() bool { return s.source == nil }

// IsWrit reports whether the target is Writ's own cluster.
func (s *Set) IsWrit() bool { return s.source != nil && s.source.IsWrit }

// Err returns the first read that failed for another reason than missing rights. Its fact is
// unknown, but a plan must not rest on that, because the next attempt may read it.
func (s *Set) Err() error { return s.err }

// SetOutcome records what an object will be after the plan. A zero object is deleted.
func (s *Set) SetOutcome(k object.Key, o object.Object) { s.outcomes[k] = o }

// ReadVersion returns the version of the API server.
func (s *Set) ReadVersion() Fact[version.Info] {
	if s.source == nil || s.source.ReadVersion == nil {
		return Fact[version.Info]{Unknown: "the client cannot read it"}
	}

	if s.version == nil {
		info, err := s.source.ReadVersion()
		s.version = &Fact[version.Info]{Value: info, Unknown: s.explain(err, "read", "the version")}
	}
	return *s.version
}

// Serves reports whether the cluster has a kind, or gets it from the plan.
func (s *Set) Serves(group, kind string) Fact[bool] {
	found := s.findKind(object.Key{Group: group, Kind: kind})
	if found.Value.Kind != "" || s.isDefinedByPlan(group, kind) {
		return Fact[bool]{Value: true}
	}
	return Fact[bool]{Unknown: found.Unknown}
}

func (s *Set) isDefinedByPlan(group, kind string) bool {
	for k, o := range s.outcomes {
		if !o.IsZero() && api.Definition.Is(o) && strings.HasSuffix(k.Name, "."+group) && (reference.Node{Value: o.Tree()}).Text("spec.names.kind") == kind {
			return true
		}
	}
	return false
}

// findKind returns the zero Kind if the cluster does not serve it.
func (s *Set) findKind(k object.Key) Fact[api.Kind] {
	if s.source == nil {
		return Fact[api.Kind]{Unknown: offline}
	}

	kind, isServed, err := s.source.FindKind(k)
	if _, isDown := errors.AsType[*api.IncompleteDiscoveryError](err); isDown {
		return Fact[api.Kind]{Unknown: "the API of " + k.Group + " does not respond"}
	}
	if !isServed {
		return Fact[api.Kind]{Unknown: s.explain(err, "read", "API discovery")}
	}
	return Fact[api.Kind]{Value: kind}
}

// Get returns an object. Its value is zero if it does not exist.
func (s *Set) Get(k object.Key) Fact[object.Object] {
	if o, isPlanned := s.outcomes[k]; isPlanned {
		return Fact[object.Object]{Value: o}
	}

	if _, isRead := s.objects[k]; !isRead {
		s.objects[k] = s.readObject(k)
	}
	return s.objects[k]
}

func (s *Set) readObject(k object.Key) Fact[object.Object] {
	if kind := s.findKind(k); kind.Value.Kind == "" {
		return Fact[object.Object]{Unknown: kind.Unknown}
	}

	o, err := s.source.Get(k)
	if err != nil {
		return Fact[object.Object]{Unknown: s.explain(err, "read", k.Kind+" "+strings.TrimPrefix(k.Namespace+"/"+k.Name, "/"))}
	}
	return Fact[object.Object]{Value: o}
}

// List returns the objects of a kind, sorted by namespace and name. An empty namespace means all.
func (s *Set) List(k api.Kind, namespace string) Fact[[]object.Object] {
	if s.source == nil {
		return Fact[[]object.Object]{Value: s.addOutcomes(nil, k.Key(namespace, "")), Unknown: offline}
	}

	live := s.listLive(k, api.ListOptions{Namespace: namespace})
	return Fact[[]object.Object]{Value: s.addOutcomes(live.items, k.Key(namespace, "")), Unknown: s.explain(live.err, "list", k.Resource)}
}

func (s *Set) listLive(k api.Kind, o api.ListOptions) listResult {
	id := listID{k.Kind + "." + k.Group, o}
	if _, isListed := s.lists[id]; !isListed {
		items, err := s.source.List(k, o)
		s.lists[id] = listResult{items, err}
	}
	return s.lists[id]
}

// addOutcomes returns live objects as they will be after the plan. scope is a key without a name.
func (s *Set) addOutcomes(live []object.Object, scope object.Key) []object.Object {
	objects := map[object.Key]object.Object{}
	for _, o := range live {
		objects[o.Key()] = o
	}
	for k, o := range s.outcomes {
		if k.Group == scope.Group && k.Kind == scope.Kind && (scope.Namespace == "" || k.Namespace == scope.Namespace) {
			objects[k] = o
		}
	}

	remaining := slices.DeleteFunc(slices.Collect(maps.Values(objects)), object.Object.IsZero)
	slices.SortFunc(remaining, func(a, b object.Object) int { return strings.Compare(a.Key().String(), b.Key().String()) })
	return remaining
}

// explain returns the Unknown of a read. What is not found is known to be absent.
func (s *Set) explain(err error, verb, what string) string {
	switch {
	case err == nil || apierrors.IsNotFound(err):
		return ""
	case apierrors.IsForbidden(err):
		return fmt.Sprintf("you may not %s %s", verb, what)
	}

	if s.err == nil {
		s.err = fmt.Errorf("read %s: %w", what, err)
	}
	return what + " could not be read"
}
