package controllers_test

import (
	"testing"

	"github.com/writ-dev/writ/cluster/controllers/internal/clusterrole"
	. "github.com/writ-dev/writ/cluster/internal/clustertest"
)

func TestAggregation(t *testing.T) {
	const member = `metadata: {labels: {into: all}}`
	rule := func(verb string) string {
		return `rules: [{apiGroups: [""], resources: [pods], verbs: [` + verb + `]}]`
	}
	selects := func(label string) string {
		return `aggregationRule: {clusterRoleSelectors: [{matchLabels: {into: ` + label + `}}]}`
	}
	want := func(verbs string) Step { return Want("ClusterRole/all", "{.rules[*].verbs[*]}", verbs) }
	create := Steps(Create("ClusterRole/all", selects("all")), Create("ClusterRole/a", member, rule("get")), want("get"))
	Cases{
		"union":            {create, Create("ClusterRole/b", member, rule("list")), want("get list")},
		"duplicate rule":   {create, Create("ClusterRole/b", member, rule("get")), want("get")},
		"changed member":   {create, Patch("ClusterRole/a", rule("list")), want("list")},
		"deleted member":   {create, Delete("ClusterRole/a"), want("")},
		"unlabeled member": {create, Patch("ClusterRole/a", `metadata: {labels: null}`), want("")},
		"direct edit":      {create, Patch("ClusterRole/all", rule("delete")), want("get")},
		"transitive": {
			create, Create("ClusterRole/b", member, selects("b")), Create("ClusterRole/c", `metadata: {labels: {into: b}}`, rule("list")), want("get list"),
		},
	}.Run(t, clusterrole.New)
}
