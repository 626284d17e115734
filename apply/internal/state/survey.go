package state

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// MaxScopedLists is how many namespaces are listed one by one.
const MaxScopedLists = 4

// Survey collects the objects that decide about access, as far as the user may list them.
type Survey struct {
	Client  api.Client
	Objects []object.Object
	// IncludesHooks is set if no later read is compared with this one.
	IncludesHooks bool

	// listed says, by kind and namespace, whether a list was permitted. "" is all namespaces.
	listed map[object.Key]bool
}

// NewSurvey returns a Survey that starts with some objects.
func NewSurvey(c api.Client, objects ...object.Object) *Survey {
	return &Survey{Client: c, Objects: objects, listed: map[object.Key]bool{}}
}

// Clone returns a Survey that can read on without changing r.
func (r *Survey) Clone() *Survey {
	return &Survey{Client: r.Client, Objects: slices.Clone(r.Objects), IncludesHooks: r.IncludesHooks, listed: maps.Clone(r.listed)}
}

// WasDenied reports whether listing a kind in a namespace was tried and refused.
func (r *Survey) WasDenied(k api.Kind, namespace string) bool {
	_, isTried := r.listed[k.Key(namespace, "")]
	return isTried && !r.CanList(k, namespace)
}

// CanList reports whether Objects has all objects of a kind in a namespace.
func (r *Survey) CanList(k api.Kind, namespace string) bool {
	return r.listed[k.Key("", "")] || r.listed[k.Key(namespace, "")]
}

// SeesWorkloads reports whether Objects has all Services and workloads of a namespace.
func (r *Survey) SeesWorkloads(namespace string) bool {
	return r.CanList(api.Service, namespace) && !slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return !r.CanList(k, namespace) })
}

// Read lists kinds in some namespaces. If everywhere is set, it first tries all namespaces at once.
func (r *Survey) Read(ctx context.Context, everywhere bool, namespaces []string, kinds ...api.Kind) error {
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

// ReadEnds reads all that decides about the connections of some namespaces.
func (r *Survey) ReadEnds(ctx context.Context, namespaces []string) error {
	kinds := append([]api.Kind{api.Service, api.NetworkPolicy, api.Namespace}, api.Workloads...)
	return r.Read(ctx, len(namespaces) > MaxScopedLists, namespaces, kinds...)
}

// ReadNamespaces reads some Namespace objects.
func (r *Survey) ReadNamespaces(ctx context.Context, names []string) error {
	if len(names) > request.MaxScopes {
		return r.Read(ctx, true, nil, api.Namespace)
	}

	var requests []api.ListOptions
	for _, name := range names {
		requests = append(requests, api.ListOptions{FieldSelector: "metadata.name=" + name})
	}
	_, err := r.collect(ctx, api.Namespace, requests)
	return err
}

// ReadCallers reads what may lead from any namespace to some: policies, aliases, and the workloads
// that declare Dependencies without policies. It reports whether the user may list those policies.
func (r *Survey) ReadCallers(ctx context.Context, namespaces []string) (isComplete bool, _ error) {
	var requests []api.ListOptions
	for _, selector := range lower.ListCallerSelectors(namespaces) {
		requests = append(requests, api.ListOptions{LabelSelector: selector})
	}
	permitted, err := r.collect(ctx, api.NetworkPolicy, requests)
	if err != nil {
		return false, err
	}

	for _, kind := range lower.UnenforcedKinds {
		if _, err := r.collect(ctx, kind, []api.ListOptions{{LabelSelector: lower.LabelUnenforced}}); err != nil {
			return false, err
		}
	}

	// Before Kubernetes 1.31, Services cannot be selected by their type.
	_, err = r.collect(ctx, api.Service, []api.ListOptions{{FieldSelector: "spec.type=ExternalName"}})
	if apierrors.IsBadRequest(err) {
		err = r.Read(ctx, true, nil, api.Service)
	}
	return len(permitted) > 0, err
}

// readKind lists a kind in the namespaces where that has not been tried.
func (r *Survey) readKind(ctx context.Context, k api.Kind, namespaces []string) error {
	var requests []api.ListOptions
	for _, namespace := range namespaces {
		if _, tried := r.listed[k.Key(namespace, "")]; !tried && !r.CanList(k, namespace) {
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
func (r *Survey) collect(ctx context.Context, k api.Kind, requests []api.ListOptions) (permitted []api.ListOptions, _ error) {
	lists := make([]*api.List, len(requests))
	var group errgroup.Group
	group.SetLimit(maxConcurrentReads)
	for i, o := range requests {
		group.Go(func() error {
			list, err := r.Client.List(ctx, k, o)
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
			r.Objects = append(r.Objects, slices.DeleteFunc(slices.Clone(list.Items), r.isTransient)...)
		}
	}
	return permitted, nil
}

// isTransient reports whether o is a hook or is made from a workload's template. These
// come and go between a plan and its apply, and templates predict the pods.
func (r *Survey) isTransient(o object.Object) bool {
	if !slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return k.Is(o) }) {
		return false
	}
	spec, _ := hook.Parse(o)
	return !access.IsWorkload(o) || spec.Runs() && !r.IncludesHooks
}
