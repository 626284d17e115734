package diagnose

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/apply/internal/history"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/promoperator"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// rolloutGrace is how long a rollout whose outcome is unknown may keep access without a report.
const rolloutGrace = 5 * time.Minute

// ListKeptAccess returns the Dependencies and NetworkPolicies that a release no longer declares,
// and that stay for old pods because its rollout has failed or is overdue at now. It leaves out
// the result of [ListRolloutPolicies].
func ListKeptAccess(ctx context.Context, c api.Client, r *api.Release, now time.Time) ([]object.Key, error) {
	givesNoAccess := func(k object.Key) bool {
		return !manifest.HasKind(k, api.DependencyKind) && (!manifest.HasKind(k, api.NetworkPolicy) || lower.IsRolloutPolicyKey(k))
	}
	if !slices.ContainsFunc(r.Spec.Inventory, func(i api.InventoryItem) bool { return !givesNoAccess(record.ItemKey(i)) }) {
		return nil, nil
	}

	outcome, err := readOutcome(ctx, c, r)
	isRecent := outcome == api.OutcomeUnknown && now.Sub(r.Spec.AppliedAt.Time) < rolloutGrace
	if err != nil || outcome == api.OutcomeSucceeded || isRecent {
		return nil, err
	}

	unpruned, err := history.ListUnpruned(ctx, c, r.Namespace, r.Name)
	return slices.DeleteFunc(unpruned, givesNoAccess), err
}

// readOutcome returns the outcome of a release's current revision.
func readOutcome(ctx context.Context, c api.Client, r *api.Release) (api.Outcome, error) {
	stored, err := request.Get(ctx, c, api.RevisionKind.Key(r.Namespace, record.NameRevision(r.Name, r.Spec.Revision)))
	if err != nil || stored.IsZero() {
		return api.OutcomeUnknown, err
	}

	revision, err := api.Decode[api.ReleaseRevision](stored)
	if err != nil {
		return api.OutcomeUnknown, err
	}
	return revision.ReadOutcome(), nil
}

// minListed is the number of objects of a kind and namespace from which one list replaces their reads.
const minListed = 8

// ListMissing returns the objects of a release's inventory that should exist and do not, and
// those that the user may not read. It checks only built-in kinds.
func ListMissing(ctx context.Context, c api.Client, r *api.Release) (missing, forbidden []object.Key, _ error) {
	groups := map[object.Key][]object.Key{}
	for _, item := range r.Spec.Inventory {
		kind, isBuiltIn := api.Lookup(item.Group, item.Kind)
		if isBuiltIn && !isTemporaryItem(item) {
			group := kind.Key(item.Namespace, "")
			groups[group] = append(groups[group], record.ItemKey(item))
		}
	}

	for _, keys := range groups {
		absent, err := selectAbsent(ctx, c, keys)
		if apierrors.IsForbidden(err) {
			forbidden = append(forbidden, keys...)
		} else if err != nil {
			return nil, nil, err
		}
		missing = append(missing, absent...)
	}

	slices.SortFunc(missing, manifest.CompareKeys)
	slices.SortFunc(forbidden, manifest.CompareKeys)
	missing, err := dropHooks(ctx, c, r, missing)
	return missing, forbidden, err
}

// isTemporaryItem reports whether a release is complete without an object of its inventory.
func isTemporaryItem(item api.InventoryItem) bool {
	k := record.ItemKey(item)
	mayEnd := manifest.IsJobOrPod(k)
	isCopy := lower.IsRolloutPolicyKey(k) || strings.HasPrefix(k.Name, access.RetiringPrefix)
	return mayEnd || isCopy || item.RetainedFor > 0
}

// selectAbsent takes the keys of one built-in kind and namespace.
func selectAbsent(ctx context.Context, c api.Client, keys []object.Key) (absent []object.Key, _ error) {
	listed := map[object.Key]bool{}
	if len(keys) >= minListed {
		kind, _ := api.Lookup(keys[0].Group, keys[0].Kind)
		objects, err := request.ListVisible(ctx, c, kind, keys[0].Namespace)
		if err != nil {
			return nil, err
		}
		for _, o := range objects {
			listed[o.Key()] = true
		}
	}

	for _, k := range keys {
		if listed[k] {
			continue
		}

		o, err := request.Get(ctx, c, k)
		if err != nil {
			return nil, err
		}
		if o.IsZero() {
			absent = append(absent, k)
		}
	}
	return absent, nil
}

func dropHooks(ctx context.Context, c api.Client, r *api.Release, keys []object.Key) ([]object.Key, error) {
	if len(keys) == 0 {
		return nil, nil
	}

	documents, err := record.LoadDocuments(ctx, c, r.Namespace, r.Name, r.Spec.Documents)
	if err != nil {
		return nil, fmt.Errorf("%s does not exist; read the documents that say whether it should: %w", keys[0], err)
	}

	isHook := map[object.Key]bool{}
	for _, d := range documents {
		h, _ := hook.Parse(d) // the plan has validated it
		isHook[d.Key()] = h.Runs()
	}
	return slices.DeleteFunc(keys, func(k object.Key) bool { return isHook[k] }), nil
}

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

// FindMonitorLabels returns the labels with which a server of the Prometheus Operator
// selects an object in a namespace. kind is one such as PodMonitor or PrometheusRule.
// The result is empty if no label is needed, or no server can be read; a plan warns if
// none selects the object.
func FindMonitorLabels(ctx context.Context, c api.Client, kind, namespace string) (map[string]string, error) {
	set := facts.New(facts.Connect(ctx, c, state.NewKinds(c, nil).FindServed), render.Facts{})
	monitor := object.Key{Group: promoperator.Group, Kind: kind, Namespace: namespace}

	selections, _ := set.CompareMonitor(monitor, nil, new(render.Prometheus).GetScraperNamespace(), namespace)
	if set.Err() != nil || len(selections) == 0 {
		return nil, set.Err()
	}
	return selections[0].Missing, nil
}
