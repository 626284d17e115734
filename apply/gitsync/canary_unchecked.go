package gitsync

import (
	"context"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// inspectCanaries describes the canary of a rollout that sync cannot continue, as a clause
// to append to a message. It sets p.watchesCanary while that may change.
func (p *pass) inspectCanaries(ctx context.Context) string {
	hasBegun, held, err := p.listHeldDeployments(ctx)
	if err != nil {
		p.watchesCanary = true
		return "; whether canary pods are running is unknown: " + describe(err)
	}

	var clauses strings.Builder
	for _, live := range held {
		if !p.endAbandonedCanary(ctx, live) {
			p.watchesCanary = true
			clauses.WriteString(fmt.Sprintf("; %s still has canary pods, which are removed once no apply has checked them for %s", live.Key(), canary.MaxSilence))
		}
	}
	if hasBegun && clauses.String() == "" {
		return "; its canary was ended, and runs again when the rollout continues"
	}
	return clauses.String()
}

// listHeldDeployments also reports whether the release records a canary without a verdict.
func (p *pass) listHeldDeployments(ctx context.Context) (hasBegun bool, held []object.Object, err error) {
	namespace, name, _ := strings.Cut(p.source.Status.Rollout.Release, "/")
	release, err := getRelease(ctx, p.client, namespace, name)
	if err != nil || release.Spec.Canary == nil || release.Spec.Canary.Failure != "" {
		return false, nil, err
	}

	for _, item := range release.Spec.Inventory {
		k := buildItemKey(item)
		if k != api.Deployment.Key(k.Namespace, k.Name) {
			continue
		}

		live, err := request.Get(ctx, p.client, k)
		if err != nil {
			return false, nil, err
		}
		if canary.ReadState(live) != nil {
			held = append(held, live)
		}
	}
	return release.Spec.Journal.Step == string(apply.PhaseCanary), held, nil
}

// endAbandonedCanary reports whether it has removed a canary's pods. The sweeper would too,
// but a new one first watches for the whole of canary.MaxSilence, and a single sync has none.
func (p *pass) endAbandonedCanary(ctx context.Context, live object.Object) bool {
	if p.source.Spec.Suspend || !apply.IsCanaryAbandoned(live, time.Now()) {
		return false
	}

	if _, err := canary.End(ctx, p.client, live); err != nil {
		p.env.Logger.Warn("cannot end a canary", logSource, p.object.Key().String(), "error", err)
		return false
	}
	p.recordEvent(ctx, corev1.EventTypeWarning, "CanaryAbandoned", fmt.Sprintf("the new pods of %s were removed, because its rollout cannot continue", live.Key()))
	return true
}
