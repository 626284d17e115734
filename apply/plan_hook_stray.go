package apply

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// strayHookKinds are searched for hooks that no record lists.
var strayHookKinds = []api.Kind{api.Job, api.Pod, api.ConfigMap, api.Secret, api.ServiceAccount, api.Role, api.RoleBinding}

// listStrayHooks returns, for a release that is deleted, the hooks of applies that added
// no revision. It searches the namespaces of the release and of its objects.
func (p *planner) listStrayHooks(ctx context.Context) (keys []object.Key, err error) {
	r := p.release
	if !p.options.Forget || r.Object.IsZero() {
		return nil, nil
	}
	namespaces := []string{p.options.Namespace}
	for _, entry := range r.Spec.Inventory {
		if entry.Namespace != "" && !slices.Contains(namespaces, entry.Namespace) {
			namespaces = append(namespaces, entry.Namespace)
		}
	}
	history, err := History(ctx, p.client, p.options.Namespace, p.options.Release)
	if err != nil {
		return nil, err
	}
	for _, namespace := range namespaces {
		for _, kind := range strayHookKinds {
			objects, err := request.ListVisible(ctx, p.client, kind, namespace)
			if err != nil {
				return nil, err
			}
			for _, live := range objects {
				if hook.BelongsTo(live, p.options.Namespace, p.options.Release) && isStray(r, live, history) {
					keys = append(keys, live.Key())
				}
			}
		}
	}
	return keys, nil
}

// isStray reports whether a hook ran for documents that did not become a revision. Other
// hooks that the release no longer has were orphaned, perhaps by an earlier release.
func isStray(r *record.Release, live object.Object, history []Revision) bool {
	run := strings.Split(live.Meta().Annotations[api.AnnotationHookRun], "/") // see formatRun
	if len(run) != 5 || live.Meta().CreationTimestamp < r.Object.Meta().CreationTimestamp {
		return false
	}
	revision, err := strconv.ParseInt(run[2], 10, 64)
	return err == nil && (revision > r.Spec.Revision || slices.ContainsFunc(history, func(h Revision) bool {
		return h.Spec.Revision == revision && record.ShortDigest([]byte(h.Spec.Digest)) != run[4]
	}))
}
