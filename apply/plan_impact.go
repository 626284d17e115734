package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// accessKinds decide about connections, together with the workloads.
var accessKinds = []api.Kind{api.DependencyKind, api.OfferKind, api.Service, api.NetworkPolicy, api.Namespace, api.ServiceInstanceKind, api.ServiceClassKind, api.BlueprintKind}

// mayChangeAccess reports whether an item can open or close a connection.
func (it *item) mayChangeAccess() bool {
	is := func(k api.Kind) bool { return hasKind(it.Key, k) }
	switch {
	case it.Action == Unchanged || it.Action == Keep || it.Action == Orphan:
		return false
	case !slices.ContainsFunc(api.Workloads, is):
		return slices.ContainsFunc(accessKinds, is) || lower.IsPolicy(it.live) || lower.IsPolicy(it.result)
	case it.Action != Update:
		return true
	}
	was, _ := api.PodTemplate(it.live)
	next, _ := api.PodTemplate(it.result)
	return was == nil || next == nil || !maps.Equal(was.Labels, next.Labels) || was.Spec.HostNetwork != next.Spec.HostNetwork ||
		!slices.EqualFunc(slices.Concat(was.Spec.InitContainers, was.Spec.Containers), slices.Concat(next.Spec.InitContainers, next.Spec.Containers),
			func(a, b corev1.Container) bool { return slices.Equal(a.Ports, b.Ports) })
}

// compareDeclaredAccess compares the connections that Writ's cluster allows before
// and after the plan. It reads only what the user may read.
func (p *planner) compareDeclaredAccess(ctx context.Context) (opened, closed []Access, err error) {
	touched := map[string]bool{}
	for _, it := range p.items {
		if it.mayChangeAccess() {
			touched[api.FindScope(it.Key)] = true
		}
	}
	if len(touched) == 0 {
		return nil, nil, nil
	}

	r, err := p.readNeighborhood(ctx, touched)
	if r == nil && err == nil {
		r, err = p.readAllDependencies(ctx, touched)
	}
	if err != nil {
		return nil, nil, err
	}

	c := p.buildComparison(r.objects)
	if r.missesCallers {
		c.hidesDependencies = func(namespace string) bool { return !r.canList(api.DependencyKind, namespace) }
	}
	return c.compareDeclared(func(service object.Key) bool { return !r.canList(api.OfferKind, service.Namespace) })
}

// maxScopedLists is how many namespaces are listed one by one.
const maxScopedLists = 4

// listEnds returns the namespaces of the Dependencies that have an end in a touched
// scope. No other Dependency can change.
func (c *accessComparison) listEnds(touched map[string]bool) (ends []string) {
	isTouched := func(namespace string) bool { return touched[namespace] || touched[api.ClusterScope] }
	for _, state := range []access.State{buildState(c.before), buildState(c.after)} {
		for _, d := range access.ListDependencies(state, "") {
			namespaces := []string{d.Namespace}
			for _, k := range access.ListForeignServices(state, d) {
				namespaces = append(namespaces, k.Namespace)
			}
			if slices.ContainsFunc(namespaces, isTouched) {
				ends = append(ends, namespaces...)
			}
		}
	}
	slices.Sort(ends)
	return slices.Compact(ends)
}

func (p *planner) listNamespaces() []string {
	namespaces := map[string]bool{}
	for _, it := range p.items {
		namespaces[it.Key.Namespace] = true
	}
	delete(namespaces, "")
	return slices.Sorted(maps.Keys(namespaces))
}

// buildComparison lays the plan's items over live objects.
func (p *planner) buildComparison(live []object.Object) *accessComparison {
	c := newAccessComparison(nil, nil)
	for _, o := range live {
		c.before[o.Key()], c.after[o.Key()], c.foreign[o.Key()] = o, o, true
	}
	for _, it := range p.items {
		delete(c.foreign, it.Key)
		if !it.live.IsZero() {
			c.before[it.Key], c.after[it.Key] = it.live, it.live
		}
		if it.Action == Delete {
			delete(c.after, it.Key)
		} else if it.Action != Unchanged && !it.result.IsZero() {
			c.after[it.Key], c.origins[it.Key] = it.result, it.origin
		}
	}
	return c
}

// accessReader collects the objects that decide about access, as far as the user may list them.
type accessReader struct {
	client  api.Client
	objects []object.Object
	// listed says, by kind and namespace, whether a list was permitted. "" is all namespaces.
	listed map[object.Key]bool
	// includesHooks is set if no later read is compared with this one.
	includesHooks bool
	// missesCallers says that the Dependencies of some namespaces are not readable.
	missesCallers bool
}

func (r *accessReader) canList(k api.Kind, namespace string) bool {
	return r.listed[k.Key("", "")] || r.listed[k.Key(namespace, "")]
}

// read lists kinds in some namespaces. If everywhere is set, it first tries all namespaces at once.
func (r *accessReader) read(ctx context.Context, everywhere bool, namespaces []string, kinds ...api.Kind) error {
	for _, k := range kinds {
		if everywhere || !k.Namespaced {
			if err := r.readKind(ctx, k, []string{""}); err != nil {
				return err
			}
		}
		if k.Namespaced {
			if err := r.readKind(ctx, k, namespaces); err != nil {
				return err
			}
		}
	}
	return nil
}

// readKind lists a kind in the namespaces where that has not been tried.
func (r *accessReader) readKind(ctx context.Context, k api.Kind, namespaces []string) error {
	var requests []api.ListOptions
	for _, namespace := range namespaces {
		if _, tried := r.listed[k.Key(namespace, "")]; !tried && !r.canList(k, namespace) {
			r.listed[k.Key(namespace, "")] = false
			requests = append(requests, api.ListOptions{Namespace: namespace})
		}
	}

	permitted, err := r.collect(ctx, k, requests)
	for _, o := range permitted {
		r.listed[k.Key(o.Namespace, "")] = true
	}
	return err
}

// collect sends list requests concurrently, keeps their objects, and returns the requests
// that were permitted.
func (r *accessReader) collect(ctx context.Context, k api.Kind, requests []api.ListOptions) (permitted []api.ListOptions, _ error) {
	lists := make([]*api.List, len(requests))
	var group errgroup.Group
	group.SetLimit(maxConcurrentReads)
	for i, o := range requests {
		group.Go(func() error {
			list, err := r.client.List(ctx, k, o)
			if err == nil {
				lists[i] = list
			} else if !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err) {
				return fmt.Errorf("read %s: %w", k.Resource, err)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}

	for i, list := range lists {
		if list != nil {
			permitted = append(permitted, requests[i])
			r.objects = append(r.objects, slices.DeleteFunc(slices.Clone(list.Items), r.isTransient)...)
		}
	}
	return permitted, nil
}

// isTransient reports whether o is a hook or is made from a workload's template. These
// come and go between a plan and its apply, and templates predict the pods.
func (r *accessReader) isTransient(o object.Object) bool {
	if !slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return k.Is(o) }) {
		return false
	}
	spec, _ := hook.Parse(o)
	return !access.IsWorkload(o) || spec.Runs() && !r.includesHooks
}
