package warning

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/quota"
)

// CheckQuotas warns of the pods that exceed a ResourceQuota in one of the namespaces, which
// may repeat. The cluster refuses such pods only when they are created, after the apply. The
// release's own quotas are omitted, because the validation of the documents covers them.
func CheckQuotas(ctx context.Context, in Input, namespaces []string) (warnings []string, _ error) {
	for _, namespace := range slices.Compact(slices.Sorted(slices.Values(namespaces))) {
		list, err := in.Client.List(ctx, api.ResourceQuota, api.ListOptions{Namespace: namespace})
		if apierrors.IsForbidden(err) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read quotas: %w", err)
		}

		for _, o := range list.Items {
			if slices.ContainsFunc(in.Changes, func(c Change) bool { return c.Key == o.Key() }) {
				continue
			}

			q, err := api.Decode[corev1.ResourceQuota](o)
			if err != nil {
				return nil, err
			}
			warnings = append(warnings, checkQuota(q, in.Changes)...)
		}
	}
	return warnings, nil
}

// checkQuota first frees the resources that the workloads no longer use, and then charges
// their increases, so that the order of the changes does not cause a warning.
func checkQuota(q *corev1.ResourceQuota, changes []Change) (warnings []string) {
	type usage struct {
		key           object.Key
		before, after corev1.ResourceList
	}

	account := quota.Open(q, q.Status.Used)
	var usages []usage
	for _, c := range changes {
		if c.Key.Namespace == q.Namespace && c.Action != None {
			u := usage{c.Key, measureUsage(q, c.Live), measureUsage(q, c.Result)}
			account.Free(u.before, u.after)
			usages = append(usages, u)
		}
	}

	for _, u := range usages {
		if err := account.Charge(u.before, u.after); err != nil {
			warnings = append(warnings, fmt.Sprintf("%s will not get all of its pods: %s", u.key, err))
		}
	}
	return warnings
}

// measureUsage returns how much of a quota the pods of an object use.
func measureUsage(q *corev1.ResourceQuota, o object.Object) corev1.ResourceList {
	spec, count := workload.ReadPods(o)
	if spec == nil || count == 0 {
		return nil
	}
	return quota.TakePods(q, spec, count)
}
