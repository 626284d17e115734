package warning

import (
	"fmt"
	"maps"
	"slices"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
)

// checkDependencies warns of an application that was written for an open network: it has a
// Service and several workloads, but no Dependency at all.
func checkDependencies(in Input) (warnings []string, _ error) {
	applications := findUndeclaredApplications(in.Changes)

	for _, name := range slices.Sorted(maps.Keys(applications)) {
		namespace := in.Facts.Get(api.Namespace.Key("", name)).Value
		if namespace.IsZero() || (access.Options{Observe: in.Observe}).Observes(namespace) {
			continue
		}

		others, _, err := listPlanned[api.Dependency](in, api.DependencyKind, name)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(others, func(d *api.Dependency) bool { return slices.Contains(applications[name], d.Spec.Consumer) }) {
			continue
		}

		unless := ""
		if namespace.Meta().Labels[api.LabelAccessMode] == "" { // The API does not reveal the server's default.
			unless = " unless the cluster runs with --observe"
		}
		warnings = append(warnings, fmt.Sprintf("%s: the release declares no Dependencies, so all connections of its workloads will be refused%s; "+
			"run 'writ up --observe', then 'writ suggest' to print the declarations", namespace.Key(), unless))
	}
	return warnings, in.Facts.Err()
}

// findUndeclaredApplications returns the workloads of each changed namespace in which the
// release has a Service and several workloads. It returns nil if the release has a Dependency.
func findUndeclaredApplications(changes []Change) map[string][]api.WorkloadReference {
	workloads := map[string][]api.WorkloadReference{}
	hasService := map[string]bool{}
	isChanged := map[string]bool{}

	for _, c := range changes {
		namespace := c.Key.Namespace
		switch {
		case c.hasKind(api.DependencyKind) && c.Action == Delete:
			isChanged[namespace] = true
		case c.hasKind(api.DependencyKind):
			return nil
		case c.Result.IsZero():
			continue
		case slices.ContainsFunc(api.Workloads, c.hasKind):
			workloads[namespace] = append(workloads[namespace], api.WorkloadReference{Kind: c.Key.Kind, Name: c.Key.Name})
			isChanged[namespace] = isChanged[namespace] || c.isWritten()
		case c.hasKind(api.Service):
			hasService[namespace] = true
			isChanged[namespace] = isChanged[namespace] || c.isWritten()
		}
	}

	maps.DeleteFunc(workloads, func(namespace string, members []api.WorkloadReference) bool {
		return !hasService[namespace] || !isChanged[namespace] || len(members) < 2
	})
	return workloads
}
