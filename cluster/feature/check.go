package feature

import (
	"fmt"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// maxNamed bounds the servers or nodes that a message names.
const maxNamed = 5

// Check returns a problem for each feature that a write begins to use and the cluster cannot
// enforce. old is zero for a new object. An object that already uses a feature may keep it.
func Check(support *api.FeatureSupport, old, new object.Object) []api.Problem {
	var problems []api.Problem
	for _, u := range findNewUses(old, new) {
		causes, fixes := explainGap(support, u.feature)
		if len(causes) == 0 {
			continue
		}

		problems = append(problems, api.Problem{
			Code:    api.CodeUpgradeNeeded,
			Path:    u.path,
			Message: fmt.Sprintf("the cluster cannot enforce %s yet (feature %s): %s", u.feature.Description, u.feature.Name, strings.Join(causes, ", and ")),
			Hint:    strings.Join(fixes, ", and "),
		})
	}
	return problems
}

// NeedsCheck reports whether a write begins to use any feature. If not, [Check] finds nothing,
// and the caller need not read the cluster's support.
func NeedsCheck(old, new object.Object) bool { return len(findNewUses(old, new)) > 0 }

func findNewUses(old, new object.Object) []use {
	uses := findUses(new)
	if len(uses) == 0 {
		return nil
	}

	before := findUses(old)
	var added []use
	for _, u := range uses {
		if !hasUse(before, u.feature) {
			added = append(added, u)
		}
	}
	return added
}

func explainGap(support *api.FeatureSupport, f *Feature) (causes, fixes []string) {
	gap, leaderHasIt := support.Features[f.Name]
	if !leaderHasIt && !f.predatesReports {
		fix := "upgrade all servers first"
		if f.NeedsAgents {
			fix = "upgrade all servers and agents first"
		}
		return []string{"the leading server runs an older release"}, []string{fix}
	}

	if len(gap.Servers) > 0 {
		causes = append(causes, "an older release runs on "+nameMembers("server", gap.Servers))
		fixes = append(fixes, "upgrade all servers first")
	}
	if len(gap.UnknownServers) > 0 {
		causes = append(causes, "the release is unknown on the unreachable "+nameMembers("server", gap.UnknownServers))
		fixes = append(fixes, "start each unreachable server with this release or run 'writ server remove' for it")
	}
	if len(gap.Nodes) > 0 {
		causes = append(causes, "an older agent runs on "+nameMembers("node", gap.Nodes))
		fixes = append(fixes, "upgrade each such agent or, if its machine is gone for good, run 'writ drain NODE --lost'")
	}
	return causes, fixes
}

func nameMembers(noun string, names []string) string {
	switch {
	case len(names) == 1:
		return noun + " " + names[0]
	case len(names) > maxNamed:
		return fmt.Sprintf("%ss %s and %d more", noun, strings.Join(names[:maxNamed], ", "), len(names)-maxNamed)
	}
	return noun + "s " + strings.Join(names, ", ")
}
