package undeclared

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// Scope selects the Observations to read.
type Scope struct {
	// Namespace is empty for all. A user who may not list all gets the project's
	// namespaces, or else Fallback.
	Namespace, Fallback string
	// Project may be nil.
	Project *Project
}

// adviser finds what the records of a cluster need.
type adviser struct {
	*cluster
	project *Project
	report  *Report
	// managesAll says that all workloads in the scope count as one future release.
	managesAll bool
	// routed are the backends of routes, and routers the workloads that evidently serve them.
	routed  []reference.Reference
	routers map[object.Key]bool
	// foreign names the consumers that are left out.
	foreign []string
}

// SuggestFromObservations returns the Report of a Kubernetes cluster.
func SuggestFromObservations(ctx context.Context, c *client.Client, scope Scope) (*Report, error) {
	r := new(Report)
	clusters, err := readScope(ctx, c, scope, r)
	if err != nil {
		return nil, err
	}

	hasRecords := false
	for _, k := range clusters {
		a := &adviser{cluster: k, project: scope.Project, report: r}
		if err := a.readRoutes(ctx, c); err != nil {
			return nil, err
		}
		a.adviseAll()
		hasRecords = hasRecords || slices.ContainsFunc(k.records, func(r record) bool { return a.isManaged(r.findWorkload()) })
	}
	if !hasRecords && !isObserved(r.Coverage) {
		return nil, ErrNoObserver
	}

	r.complete(scope.Project, clusters...)
	if scope.Project == nil {
		r.note("no project was read, so only the enforced declarations are left out; pass the project's directory to leave out the others")
	}
	return r, nil
}

func readScope(ctx context.Context, c *client.Client, scope Scope, r *Report) (clusters []*cluster, _ error) {
	k, err := readCluster(ctx, c, scope.Namespace)
	if !errors.Is(err, errForbidden) || scope.Namespace != "" {
		return []*cluster{k}, err
	}

	namespaces := []string{scope.Fallback}
	if scope.Project != nil {
		namespaces = scope.Project.listNamespaces()
	}
	r.note("you may not list all namespaces, so this covers only %s", strings.Join(namespaces, ", "))
	for _, namespace := range namespaces {
		if k, err = readCluster(ctx, c, namespace); err != nil {
			return nil, err
		}
		clusters = append(clusters, k)
	}
	return clusters, nil
}

// complete names the Dependencies and describes them. p may be nil.
func (r *Report) complete(p *Project, clusters ...*cluster) {
	if p != nil {
		p.completeReport(r)
		return
	}

	var enforced []object.Key
	for _, k := range clusters {
		for _, c := range k.Declared {
			if name := diagnose.FindDependencyName(k.Objects[c.Source]); name != "" {
				enforced = append(enforced, object.Key{Namespace: c.Source.Namespace, Name: name})
			}
		}
	}

	assignFreeNames(r.Dependencies, enforced)
	for i, s := range r.Dependencies {
		r.Dependencies[i].Fix = s.describeDeclaration()
	}
}

func (a *adviser) adviseAll() {
	a.managesAll = a.project == nil && !slices.ContainsFunc(a.records, func(r record) bool { return a.FindPodRelease(r.findWorkload()) != "" })
	a.findRouters()
	a.addCoverage()
	if a.project != nil {
		a.predictEnforcement()
	}

	for _, r := range a.records {
		switch workload := r.findWorkload(); {
		case a.isManaged(workload) && r.isIncoming:
			a.adviseIncoming(r)
		case a.isManaged(workload):
			a.adviseOutgoing(r)
		case !r.isIncoming && !a.isGone(workload):
			a.foreign = addSorted(a.foreign, r.namespace+"/"+r.Workload.Kind+"/"+r.Workload.Name)
		}
	}

	if a.project != nil {
		a.report.noteForeign(a.foreign, "not in the project")
	} else {
		a.report.noteForeign(a.foreign, "in no release with dependencies, unless you pass their project")
	}
	if a.invalid > 0 {
		a.report.note("records with invalid names or ports are ignored (%d)", a.invalid)
	}
}

func (a *adviser) addCoverage() {
	if a.project == nil || a.namespace != "" {
		a.report.Coverage = append(a.report.Coverage, a.Coverage...)
		return
	}
	for _, namespace := range a.project.listNamespaces() {
		a.report.Coverage = append(a.report.Coverage, a.findCoverage(namespace))
	}
}

// predictEnforcement replaces the release's live policies with those of its source.
func (a *adviser) predictEnforcement() {
	b := a.project.bundle.WithDocuments(a.project.bundle.Documents)
	b.Kubernetes = new(a.project.getSettings())
	a.LiveAccess = a.PredictEnforced(b, a.project.release)
	a.services = nil
}

// isManaged reports whether declarations are suggested for a workload.
func (a *adviser) isManaged(workload object.Key) bool {
	if a.project != nil {
		return a.project.has(workload)
	}
	if !a.has(workload) {
		return false
	}
	if !a.managesAll {
		return a.FindPodRelease(workload) != ""
	}
	return workload.Namespace == a.namespace || a.namespace == "" && !strings.HasPrefix(workload.Namespace, "kube-")
}

// isSameRelease reports whether a managed workload and another are applied together.
// Without labels or a project, that is assumed within a namespace.
func (a *adviser) isSameRelease(managed, other object.Key) bool {
	switch {
	case a.project != nil:
		return a.project.has(other)
	case a.managesAll:
		return a.isManaged(other) && managed.Namespace == other.Namespace
	}
	return a.FindPodRelease(managed) == a.FindPodRelease(other)
}

// isEnforced reports whether generated policies isolate a workload.
func (a *adviser) isEnforced(workload object.Key) bool {
	incoming, _ := a.Policies.FindIsolation(workload)
	return incoming != nil && incoming.IsManaged
}

// listDeclarations returns the compiled connections that cover a target.
func (a *adviser) listDeclarations(consumer object.Key, t target) (list []access.Connection) {
	service := a.findService(t.findService())
	for _, c := range a.Declared {
		if c.Namespace == consumer.Namespace && c.FindConsumer() == consumer && t.isCoveredBy(c, service) {
			list = append(list, c)
		}
	}
	return list
}

func (a *adviser) isDeclared(consumer object.Key, t target) bool {
	return a.project.declares(consumer, t, a.findService(t.findService())) || len(a.listDeclarations(consumer, t)) > 0
}
