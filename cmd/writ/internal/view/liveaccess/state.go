// Package liveaccess joins the generated policies of a Kubernetes cluster with its
// Observations, for writ get, the live graph and writ status.
//
// It only reads, with the user's rights. What depends on a namespace that the user may
// not read is unknown, and a missing record counts only if the coverage is complete.
package liveaccess

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
)

// maxCoverageNotes bounds the namespaces whose coverage is described one by one.
const maxCoverageNotes = 8

// State is what a Kubernetes cluster allows and has observed.
type State struct {
	*diagnose.LiveAccess
	// Namespace was read, with the peers that it names. Empty means all.
	Namespace string
	// Dependencies are those of Namespace, sorted by namespace and name.
	Dependencies []Dependency
	// Records are the observed connections, summed up over the nodes.
	Records []Record
	// Unenforced are the releases of Namespace whose rollout policies remain.
	Unenforced []Unenforced
	// Notes say what the user may not read, and which policies are not evaluated.
	Notes []string
	Now   time.Time

	lists map[object.Key]*api.List
}

// Read reads a namespace, or all if it is empty. If the user may not read all, it reads home.
func Read(ctx context.Context, c *client.Client, namespace, home string) (*State, error) {
	s := &State{Namespace: namespace, Now: time.Now(), lists: map[object.Key]*api.List{}}
	cache := listCache{c, s.lists}

	var err error
	s.LiveAccess, err = diagnose.ReadLiveAccess(ctx, cache, namespace)
	if err == nil && namespace == "" && !s.CanRead("") {
		s.Namespace = home
		s.Notes = []string{fmt.Sprintf("you may not read all namespaces, so all but %s and its readable peers are unknown", home)}
		s.LiveAccess, err = diagnose.ReadLiveAccess(ctx, cache, home)
	}
	if err != nil {
		return nil, err
	}
	if !s.CanList(api.NetworkPolicy, s.Namespace) {
		return nil, fmt.Errorf("the connections of namespace %s are unknown, because you may not list its NetworkPolicies; select your namespace with -n, or ask for the role view", s.Namespace)
	}

	s.Notes = append(s.Notes, s.Caveats...)
	s.Records = s.sumRecords()
	s.Dependencies = s.collectDependencies()
	s.Unenforced = s.collectUnenforced()
	return s, nil
}

// listCache lists each kind once, and keeps the pods and ReplicaSets that LiveAccess omits.
type listCache struct {
	*client.Client
	lists map[object.Key]*api.List
}

func (c listCache) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	key := k.Key(o.Namespace, "")
	if list := c.lists[key]; list != nil {
		return list, nil
	}

	list, err := c.Client.List(ctx, k, o)
	if err == nil {
		c.lists[key] = list
	}
	return list, err
}

// ListObjects returns all objects of some kinds that were read, including the pods of workloads.
func (s *State) ListObjects(kinds ...api.Kind) []object.Object {
	found := map[object.Key]object.Object{}
	for key, list := range s.lists {
		if !slices.ContainsFunc(kinds, func(k api.Kind) bool { return k.Key(key.Namespace, "") == key }) {
			continue
		}
		for _, o := range list.Items {
			found[o.Key()] = o
		}
	}
	return slices.SortedFunc(maps.Values(found), func(a, b object.Object) int {
		return strings.Compare(a.Namespace()+"/"+a.Name()+"/"+a.Kind(), b.Namespace()+"/"+b.Name()+"/"+b.Kind())
	})
}

// CanRead reports whether the policies, Services and workloads of a namespace are known.
func (s *State) CanRead(namespace string) bool {
	kinds := append([]api.Kind{api.NetworkPolicy, api.Service}, api.Workloads...)
	return !slices.ContainsFunc(kinds, func(k api.Kind) bool { return !s.CanList(k, namespace) })
}

func (s *State) isInScope(namespace string) bool {
	return s.Namespace == "" || s.Namespace == namespace
}

// FindCoverage returns the coverage of a namespace. It is empty unless the user may read
// the Observations, and the pods that say which nodes must report.
func (s *State) FindCoverage(namespace string) access.Coverage {
	i := slices.IndexFunc(s.Coverage, func(c access.Coverage) bool { return c.Namespace == namespace })
	if i < 0 || !s.canReadCoverage(namespace) {
		return access.Coverage{Namespace: namespace}
	}
	return s.Coverage[i]
}

func (s *State) canReadCoverage(namespace string) bool {
	return s.CanList(api.ObservationKind, namespace) && s.CanList(api.Pod, namespace)
}

// DescribeCoverage says for how long and on which nodes some namespaces were observed.
// Incomplete coverage comes first.
func (s *State) DescribeCoverage(namespaces []string) []string {
	if !s.HasObserver {
		return []string{"the cluster has no observer, so used and refused connections are unknown; see 'writ observer install'"}
	}

	var incomplete, complete []string
	for _, namespace := range slices.Compact(slices.Sorted(slices.Values(namespaces))) {
		switch c := s.FindCoverage(namespace); {
		case !s.canReadCoverage(namespace):
			incomplete = append(incomplete, "what was observed in "+namespace+" is unknown, because its Observations and pods were not read")
		case c.IsComplete():
			complete = append(complete, c.Describe(s.Now))
		default:
			incomplete = append(incomplete, c.Describe(s.Now))
		}
	}

	notes := slices.Concat(incomplete, complete)
	if omitted := len(notes) - maxCoverageNotes; omitted > 0 {
		rest := fmt.Sprintf("of %d more namespaces, %d are not fully observed; select one with -n", omitted, max(0, len(incomplete)-maxCoverageNotes))
		return append(notes[:maxCoverageNotes], rest)
	}
	return notes
}
