package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/view/graph"
)

// Scope is a set of workloads, such as a project's.
type Scope struct {
	// Namespaces are where its pods are. The first one is left out of prefixes.
	Namespaces []string
	// ListObjects returns its current objects. If it is nil, the scope has all of Namespaces.
	ListObjects func(context.Context) ([]object.Key, error)
}

// listWorkloads includes the workloads of provisioned instances.
func (s Scope) listWorkloads(ctx context.Context, c api.Client) (keys []object.Key, err error) {
	if s.ListObjects == nil {
		for _, namespace := range s.Namespaces {
			more, err := listWorkloads(ctx, c, namespace)
			if err != nil {
				return nil, err
			}
			keys = append(keys, more...)
		}
		return keys, nil
	}

	keys, err = s.ListObjects(ctx)
	if err == nil {
		keys, err = AddProvisioned(ctx, c, keys)
	}
	return slices.DeleteFunc(keys, func(k object.Key) bool {
		return !graph.IsWorkload(k.Kind) || !slices.Contains(s.Namespaces, k.Namespace)
	}), err
}

func (s Scope) includes(ctx context.Context, c api.Client, pod *corev1.Pod) (bool, error) {
	if s.ListObjects == nil {
		return true, nil
	}

	workloads, err := s.listWorkloads(ctx, c)
	return isOwnedBy(ctx, c, pod, workloads), err
}

func isOwnedBy(ctx context.Context, c api.Client, pod *corev1.Pod, workloads []object.Key) bool {
	return slices.ContainsFunc(ListOwners(ctx, c, pod), func(k object.Key) bool { return slices.Contains(workloads, k) })
}

// resolveName replaces a bare name in r by KIND/NAME, and looks in the project if the namespace
// lacks it. unknown is set if the name can only be that of a deleted pod.
func resolveName(ctx context.Context, c api.Client, r *LogRequest) (unknown, _ error) {
	if strings.Contains(r.Target, "/") {
		return nil, nil
	}

	o, err := FindWorkload(ctx, c, r.Namespace, r.Target)
	if errors.Is(err, ErrUnknownName) && r.FindProject != nil {
		project, _ := r.FindProject(ctx) // the name is unknown either way
		for _, namespace := range project.Namespaces {
			if namespace != r.Namespace && errors.Is(err, ErrUnknownName) {
				o, err = FindWorkload(ctx, c, namespace, r.Target)
			}
		}
	}

	switch {
	case errors.Is(err, ErrUnknownName):
		return err, nil
	case apierrors.IsForbidden(err): // a search needs only the right to read logs
		return nil, nil
	case err != nil:
		return nil, err
	}
	r.Namespace = o.Namespace()
	r.Target = FormatWorkload(o.Key())
	return nil, nil
}

// printProject prints the logs of all workloads of the project.
func (p *logPrinter) printProject(ctx context.Context, q api.LogQuery) error {
	if p.request.WithDependencies {
		return errors.New("--with-dependencies needs the name of a workload")
	}
	scope, err := p.request.FindProject(ctx)
	if err != nil {
		return err
	}

	p.request.Namespace = scope.Namespaces[0]
	p.prefix = true
	if p.isFollowing() {
		return p.follow(ctx, scope, true)
	}

	workloads, err := scope.listWorkloads(ctx, p.client)
	if err != nil {
		return err
	}
	if len(workloads) == 0 {
		return fmt.Errorf("no workloads were found in namespace %s; check -n and --env", strings.Join(scope.Namespaces, ", "))
	}
	if p.canSearch() && (q.Grep != "" || !q.Since.IsZero()) {
		return p.searchWorkloads(ctx, q, workloads)
	}

	sources, err := p.listStartedContainers(ctx, scope.Namespaces, workloads)
	if err != nil {
		return err
	}
	if len(sources) == 0 {
		return fmt.Errorf("no container of %s has such logs; 'writ get pods' shows their state, and --since searches earlier pods", formatWorkloads(workloads))
	}
	return p.stream(ctx, sources)
}

func (p *logPrinter) listStartedContainers(ctx context.Context, namespaces []string, workloads []object.Key) (sources []api.LogSource, _ error) {
	for _, namespace := range namespaces {
		pods, err := ListPods(ctx, p.client, namespace)
		if err != nil {
			return nil, err
		}

		for _, pod := range pods {
			if !isOwnedBy(ctx, p.client, pod, workloads) {
				continue
			}
			for _, s := range p.selectContainers(pod, true) {
				if !p.request.Previous || s.RestartCount > 0 {
					sources = append(sources, api.LogSource{Namespace: namespace, Pod: pod.Name, Container: s.Name})
				}
			}
		}
	}
	return sources, nil
}

// selectContainers returns the requested containers of a pod that have started.
func (p *logPrinter) selectContainers(pod *corev1.Pod, withInit bool) (selected []corev1.ContainerStatus) {
	statuses := pod.Status.ContainerStatuses
	if withInit || p.request.Container != "" {
		statuses = slices.Concat(pod.Status.InitContainerStatuses, statuses)
	}

	for _, s := range statuses {
		if hasStarted(s) && (p.request.Container == "" || p.request.Container == s.Name) {
			selected = append(selected, s)
		}
	}
	return selected
}

func hasStarted(s corev1.ContainerStatus) bool {
	return s.State.Running != nil || s.State.Terminated != nil || s.LastTerminationState.Terminated != nil
}

func (p *logPrinter) searchWorkloads(ctx context.Context, q api.LogQuery, workloads []object.Key) error {
	found := api.LogCollector{Query: api.LogQuery{Since: q.Since}}
	q.InitContainers = true
	for _, k := range workloads {
		q.Namespace = k.Namespace
		q.Kind = k.Kind
		q.Name = k.Name
		result, err := SearchLogs(ctx, p.client, q)
		found.Merge(result)
		if err != nil && !errors.Is(err, ErrNoPods) {
			found.Note(api.NoteMissingLogs(q.Since, "logs of %s are missing: %v", FormatWorkload(k), err))
		}
	}
	return p.printResult(found.Result())
}
