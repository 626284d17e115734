package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/quota"
)

// warnAboutQuotas warns of pods for which the cluster's quotas have no room: those are
// refused only when they are made, after the plan was applied. Quotas among the
// documents are left out, since checking the documents tells of them.
func (p *planner) warnAboutQuotas(ctx context.Context, rollouts []Rollout) error {
	namespaces := map[string]bool{}
	for _, r := range rollouts {
		if r.Starts > 0 {
			namespaces[r.Key.Namespace] = true
		}
	}
	for _, namespace := range slices.Sorted(maps.Keys(namespaces)) {
		list, err := p.client.List(ctx, api.ResourceQuota, api.ListOptions{Namespace: namespace})
		if apierrors.IsForbidden(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("read quotas: %w", err)
		}
		for _, o := range list.Items {
			if slices.ContainsFunc(p.items, func(it *item) bool { return it.Key == o.Key() }) {
				continue
			}
			q, err := api.Decode[corev1.ResourceQuota](o)
			if err != nil {
				return err
			}
			p.charge(q)
		}
	}
	return nil
}

// charge gives back what the plan's workloads no longer take of q, and then
// charges what they take more.
func (p *planner) charge(q *corev1.ResourceQuota) {
	account := quota.Open(q, q.Status.Used)
	take := func(o object.Object) corev1.ResourceList {
		spec, n := pods(o)
		if spec == nil || n == 0 {
			return nil
		}
		return quota.TakePods(q, spec, n)
	}
	var more []func()
	for _, it := range p.items {
		if it.Key.Namespace != q.Namespace || it.Action == Orphan || it.Action == Keep || it.Action == Unchanged {
			continue
		}
		was, now := take(it.live), take(it.result)
		account.Free(was, now)
		more = append(more, func() {
			if err := account.Charge(was, now); err != nil {
				p.warnings = append(p.warnings, fmt.Sprintf("%s will not get all of its pods: %s", it.Key, err))
			}
		})
	}
	for _, charge := range more {
		charge()
	}
}
