package status

import (
	"context"
	"fmt"
	"time"

	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/internal/phrase"
)

// checkWritReleases reads the releases of Writ's cluster, which its servers do not check.
func checkWritReleases(ctx context.Context, c api.Client, findings *health.Findings, now time.Time) {
	ctx, cancel := context.WithTimeout(ctx, health.ReadTimeout)
	defer cancel()

	releases, err := controller.List[api.Release](ctx, c, api.ReleaseKind, "")
	if err != nil {
		findings.AddUnchecked(health.Releases, "releases", health.DescribeError(err))
	}
	for _, release := range releases {
		checkKeptAccess(ctx, c, findings, release, now)
	}
}

// checkKeptAccess reports the access that a release has removed, and that a failed rollout keeps open.
func checkKeptAccess(ctx context.Context, c api.Client, findings *health.Findings, release *api.Release, now time.Time) {
	subject := "release " + release.Namespace + "/" + release.Name
	kept, err := diagnose.ListKeptAccess(ctx, c, release, now)
	if err != nil {
		findings.AddUnchecked(health.Releases, "the removed access of "+subject, health.DescribeError(err))
	}
	if len(kept) == 0 {
		return
	}

	rules := kept[0].String()
	if len(kept) > 1 {
		rules += " and " + phrase.Count(len(kept)-1, "more rule")
	}
	cause := fmt.Sprintf("revision %d has not finished its rollout, so removed access stays open for the old pods, through %s", release.Spec.Revision, rules)
	findings.AddProblem(health.Releases, codeAccessKept, subject, cause, "finish the apply or roll back; to end the access now, apply with --revoke-now")
}
