package apply

import (
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// ListUnusedClaims returns the claims that no workload and no pod mounts, in one namespace or,
// if that is empty, in all.
func ListUnusedClaims(ctx context.Context, c api.Client, namespace string) ([]object.Object, error) {
	claims, err := c.List(ctx, api.PersistentVolumeClaim, api.ListOptions{Namespace: namespace})
	if err != nil {
		return nil, fmt.Errorf("list the claims: %w", err)
	}

	unused := slices.Clone(claims.Items)
	for _, kind := range []api.Kind{api.StatefulSet, api.Deployment, api.DaemonSet, api.CronJob, api.Pod} {
		if len(unused) == 0 {
			break
		}

		users, err := c.List(ctx, kind, api.ListOptions{Namespace: namespace})
		if err != nil {
			return nil, fmt.Errorf("list the %s: %w", kind.Resource, err)
		}

		isUsed := map[object.Key]bool{}
		for _, user := range users.Items {
			if user.Meta().DeletionTimestamp != "" {
				continue // the cluster delays the deletion of a claim until its pods have ended
			}
			for _, k := range workload.ListClaims(user) {
				isUsed[k] = true
			}
		}
		unused = slices.DeleteFunc(unused, func(claim object.Object) bool { return isUsed[claim.Key()] })
	}
	return unused, nil
}
