// Package feature lists what objects can ask for and an older server or agent would drop,
// ignore or reject. Servers and agents report the names of their features. The leader refuses
// a write that begins to use a feature until every member concerned has it, and a client makes
// the same [Check], because the leader itself may be old.
//
// When a kind gains a field, a value or an annotation, add it to the table in this file.
//
// This package is a building block of Writ. docs/architecture.md lists those for users.
package feature

import (
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/protection"
)

// Feature is an ability of Writ's servers, and possibly of its agents.
type Feature struct {
	// Name is what members report. It never changes.
	Name string
	// Description names the feature for people.
	Description string
	// NeedsAgents says that the agents must have the feature too. That means all agents,
	// because a pod or a request can arrive at any node.
	NeedsAgents bool

	// predatesReports marks the features of release 558b6727, whose members report no names.
	predatesReports bool
	// fields are the places in which an object asks for the feature.
	fields []field
}

var workloadKinds = []api.Kind{api.Deployment, api.StatefulSet, api.DaemonSet}

var table = []Feature{
	{
		Name: "ingress-protection", Description: "passwords, source ranges and HTTPS redirects on an Ingress",
		NeedsAgents: true, predatesReports: true,
		fields: listAnnotationFields([]api.Kind{api.Ingress}, "metadata", protection.ListRestrictingKeys()...),
	},
	{
		Name: "dependency-variables", Description: "variables and providers of a Dependency",
		NeedsAgents: true, predatesReports: true,
		fields: []field{newField(api.DependencyKind, "spec.env"), newField(api.DependencyKind, "spec.binding")},
	},
	{
		Name: "logins", Description: "logins",
		predatesReports: true,
		fields:          []field{newField(api.LoginKind, "spec")},
	},
	{
		Name: "service-instances", Description: "ServiceInstances",
		fields: []field{newField(api.ServiceInstanceKind, "spec"), newField(api.DependencyKind, "spec.target.use")},
	},
	{
		Name: "class-versions", Description: "versions of a ServiceClass",
		fields: []field{newField(api.ServiceClassKind, "spec.versions")},
	},
	{
		Name: "class-tools", Description: "tools of a ServiceClass",
		fields: []field{newField(api.ServiceClassKind, "spec.tools")},
	},
	{
		Name: "blueprint-placeholders", Description: "the placeholders $image and $text",
		fields: []field{newField(api.BlueprintKind, "spec.objects.**.$image"), newField(api.BlueprintKind, "spec.objects.**.$text")},
	},
	{
		Name: "any-public-host", Description: `the external host "*"`,
		NeedsAgents: true,
		fields:      []field{newField(api.DependencyKind, "spec.target.external.host").withValue(api.AnyPublicHost)},
	},
	{
		Name: "all-external-ports", Description: "all ports of an external target",
		NeedsAgents: true,
		fields:      []field{newField(api.DependencyKind, "spec.target.external.allPorts")},
	},
	{
		Name: "any-service-port", Description: `the port "*" of a Service`,
		NeedsAgents: true,
		fields:      []field{newField(api.DependencyKind, "spec.target.service.ports").withValue(string(api.AnyPort))},
	},
	{
		Name: "stable-address", Description: "the stable address of a headless Service",
		NeedsAgents: true,
		fields:      listAnnotationFields([]api.Kind{api.Service}, "metadata", api.AnnotationStableAddress),
	},
	{
		Name: "tasks", Description: "Jobs that act for a workload",
		fields: listAnnotationFields([]api.Kind{api.Job}, "metadata", api.AnnotationActsFor),
	},
	{
		Name: "edition-2027", Description: "the annotations of the defaults for workloads",
		fields: slices.Concat(
			listAnnotationFields(workloadKinds, "metadata", api.AnnotationSkipDefaults),
			listAnnotationFields(workloadKinds, "spec.template.metadata", api.AnnotationValuesDigest, api.AnnotationSecretVersions),
			listAnnotationFields([]api.Kind{api.Secret}, "metadata", api.AnnotationSecretVersions),
		),
	},
	{
		Name: "protect-availability", Description: "protectAvailability",
		fields: []field{newField(api.ReleaseKind, "spec.protectAvailability")},
	},
	{
		Name: "release-renames", Description: "renamed releases",
		fields: []field{newField(api.ReleaseKind, "spec.renamedFrom"), newField(api.ReleaseKind, "spec.podLabel")},
	},
	{
		Name: "accepted-restarts", Description: "the annotation " + api.AnnotationAccept,
		fields: listAnnotationFields(workloadKinds, "metadata", api.AnnotationAccept),
	},
}

// List returns the features of this version.
func List() []Feature { return slices.Clone(table) }

// ListNames returns the sorted names that a server or an agent of this version reports.
func ListNames() []string {
	names := make([]string, len(table))
	for i, f := range table {
		names[i] = f.Name
	}

	slices.Sort(names)
	return names
}

// ListUsed returns the features that an object uses. A Blueprint also uses the features of its objects.
func ListUsed(o object.Object) []Feature {
	var used []Feature
	for _, u := range findUses(o) {
		used = append(used, *u.feature)
	}
	return used
}
