package gitsync

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
)

// trackFormerReleases keeps the status naming each release that the Source has left
// behind, until it is known to be gone. Sync does not delete one: it may hold the only
// copy of data.
func (p *pass) trackFormerReleases(ctx context.Context) {
	s := &p.source.Status
	current := listReleases(s)
	names := slices.Concat(p.before.FormerReleases, listReleases(p.before))
	slices.Sort(names)

	s.FormerReleases = nil
	for _, name := range slices.Compact(names) {
		if name == "" || slices.Contains(current, name) || !p.isLeftBehind(ctx, name) {
			continue
		}

		s.FormerReleases = append(s.FormerReleases, name)
		if !slices.Contains(p.before.FormerReleases, name) {
			p.recordEvent(ctx, corev1.EventTypeWarning, "ReleaseLeftBehind", DescribeFormerRelease(name, p.loop.o.Target))
		}
	}
}

// listReleases returns the releases that a Source has applied, or is applying.
func listReleases(s *api.SourceStatus) []string {
	if s.Rollout == nil {
		return []string{s.Release}
	}
	return []string{s.Release, s.Rollout.Release}
}

// isLeftBehind reports whether a release may still have objects that no Source syncs.
func (p *pass) isLeftBehind(ctx context.Context, release string) bool {
	record, err := getRelease(ctx, p.client, release)
	if err != nil {
		// The Source loses its rights in a namespace that is deleted.
		namespace, _, _ := strings.Cut(release, "/")
		_, err := p.env.Client.Get(ctx, api.Namespace.Key("", namespace))
		return !apierrors.IsNotFound(err)
	}
	return len(record.Spec.Inventory) > 0 && !p.isSyncedByOther(record)
}

// DescribeFormerRelease returns the warning for an entry of [api.SourceStatus.FormerReleases].
func DescribeFormerRelease(release string, target apply.Target) string {
	namespace, name, _ := strings.Cut(release, "/")
	return fmt.Sprintf("release %s is no longer synced, and sync has not deleted its objects; once its data is moved, run 'writ delete %s -n %s%s'", release, name, namespace, target.FormatFlag())
}
