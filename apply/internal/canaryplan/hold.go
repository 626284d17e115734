package canaryplan

import (
	"context"
	"slices"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
)

// Hold is what a plan does to the old pods of a held Deployment. Such a Deployment has the
// template of its new pods, so its own changes do not say that.
type Hold struct {
	// EndsCanary says that the Deployment returns to the template of its old pods.
	EndsCanary bool
	// ChangedPath is otherwise the first field in which the two templates differ.
	ChangedPath string
	// UnlistedPaths are the differing fields that the canary has already changed.
	UnlistedPaths []string
}

// CompareHold compares the old pods of a held Deployment with the result of its update, which
// changes the fields at paths. It returns the zero Hold if it does not find the old pods.
func CompareHold(ctx context.Context, c api.Client, live, result object.Object, paths []string) (Hold, error) {
	sets, _ := canary.ListSets(ctx, c, live) // Without the ReplicaSets, the plan counts all pods.
	stable := canary.ReadState(live).FindStable(sets)
	if stable == nil {
		return Hold{}, nil
	}

	changes, err := canary.CompareTemplate(stable, result)
	if err != nil {
		return Hold{}, err
	}
	if len(changes) == 0 {
		return Hold{EndsCanary: true}, nil
	}

	hold := Hold{ChangedPath: changes[0].Path}
	for _, change := range changes {
		if !slices.ContainsFunc(paths, func(listed string) bool { return diff.Contains(listed, change.Path) }) {
			hold.UnlistedPaths = append(hold.UnlistedPaths, change.Path)
		}
	}
	return hold, nil
}
