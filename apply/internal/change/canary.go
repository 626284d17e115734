package change

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/canaryplan"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang/diag"
)

// describeHolds compares the documents of held Deployments with their old pods, and warns of
// new pods that go untested.
func (p *validator) describeHolds(ctx context.Context) (err error) {
	var promotions []string
	for _, it := range p.Items {
		if canary.ReadState(it.Live) == nil {
			continue
		}
		if !p.IsSynced && canary.IsAbandoned(it.Live, time.Now()) {
			p.Warnings.Add(fmt.Sprintf("the new pods of %s serve, but no apply is checking them", it.Key))
		}
		if it.Action != plan.Update {
			continue
		}

		if it.Hold, err = canaryplan.CompareHold(ctx, p.Cluster.Client, it.Live, it.Result, it.ListChangedPaths()); err != nil {
			return err
		}
		if it.Hold.EndsCanary {
			it.Why = "the pods of its canary are removed, and the old pods stay"
		} else if len(it.Hold.UnlistedPaths) > 0 {
			it.Why = "its pods are replaced; its canary has already changed " + display.ListSome(it.Hold.UnlistedPaths)
		}

		if it.Hold.ChangedPath != "" && !it.DeclaresCanary() && p.Rollback == 0 {
			promotions = append(promotions, fmt.Sprintf(
				"the canary of %s has not passed, and this plan replaces the old pods without one, because %s is removed", it.Key, api.AnnotationCanary))
		}
	}

	p.Warnings.Add(promotions...)
	return nil
}

// planLiveConfigs says what a change of a live ConfigMap does, and where it does not arrive.
func (p *validator) planLiveConfigs(ctx context.Context) error {
	checked := map[string]bool{}
	for _, source := range p.Items {
		if !manifest.IsLiveConfig(source.Document) {
			continue
		}
		if namespace := source.Key.Namespace; !checked[namespace] {
			checked[namespace] = true
			if _, err := p.Cluster.Client.List(ctx, api.Pod, api.ListOptions{Namespace: namespace, FieldSelector: "metadata.name=none"}); apierrors.IsForbidden(err) {
				return diag.List{{Code: "LIVE", Pos: source.Pos, Object: source.Key.String(), Message: "live configuration needs the rights to list and update pods", Hint: "ask for the role edit"}}
			}
		}
		if source.Action != plan.Update {
			continue
		}
		source.Why = cmp.Or(source.Why, "running pods get the new files")
		for _, it := range p.Items {
			spec, n := workload.ReadPods(it.Result)
			if n > 0 && it.Action != plan.Create && !it.ReplacesPods() && it.Key.Namespace == source.Key.Namespace &&
				slices.ContainsFunc(manifest.ListConfigMounts(spec), func(m manifest.ConfigMount) bool { return m.ConfigMap == source.Key.Name && m.HasSubPath() }) {
				p.Warnings.Add(fmt.Sprintf("%s mounts %s with subPath, which gets no update until its pods restart; mount the directory", it.Key, source.Key))
			}
		}
	}
	return nil
}
