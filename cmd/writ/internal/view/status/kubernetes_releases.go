package status

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/apply/kube"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/phrase"
)

const parallelReleases = 8

// The states of a Release and an Addon.
const (
	stateReady        = "ready"
	stateProgressing  = "progressing"
	stateNotReady     = "not ready"
	stateUnknown      = "unknown"
	stateNotInstalled = "not installed"
)

// Release says whether a release's objects exist, and its long-running workloads and custom resources are ready.
type Release struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	Revision  int64  `json:"revision"`
	// State is "ready", "progressing", "not ready" or "unknown".
	State   string `json:"state"`
	Message string `json:"message,omitempty"`
}

func (r *KubernetesReport) checkReleases(ctx context.Context, c *client.Client) error {
	cluster := &kube.Cluster{Client: c}
	records, err := controller.List[api.Release](ctx, cluster, api.ReleaseKind, r.Namespace)
	if err != nil {
		return err
	}

	r.Releases = make([]Release, len(records))
	var group errgroup.Group
	group.SetLimit(parallelReleases)
	for i, record := range records {
		group.Go(func() error {
			state, message := readReadiness(ctx, cluster, record)
			if policy := r.findDistantRolloutPolicy(record); state == stateReady && policy != "" {
				state = stateNotReady
				message = policy + " allows more than is declared until an apply finishes"
			}
			r.Releases[i] = Release{record.Namespace, health.CleanText(record.Name), record.Spec.Revision, state, health.CleanText(message)}
			return nil
		})
	}
	_ = group.Wait() // each state says what failed

	for i, release := range r.Releases {
		if release.State != stateUnknown {
			checkKeptAccess(ctx, cluster, &r.Findings, records[i], time.Now())
		}

		subject := "release " + release.Namespace + "/" + release.Name
		switch release.State {
		case stateUnknown:
			r.AddUnchecked(health.Releases, subject, release.Message)
		case stateNotReady:
			remedy := fmt.Sprintf("apply it again, or run 'writ rollback %s -n %s --target kube'", release.Name, release.Namespace)
			r.AddProblem(health.Releases, codeReleaseNotReady, subject, release.Message, remedy)
		}
	}
	return nil
}

// findDistantRolloutPolicy names one in a namespace that checkEnforcement does not read, or returns "".
func (r *KubernetesReport) findDistantRolloutPolicy(release *api.Release) string {
	for _, k := range diagnose.ListRolloutPolicies(release) {
		if r.Namespace != "" && k.Namespace != r.Namespace {
			return k.String()
		}
	}
	return ""
}

func readReadiness(ctx context.Context, c api.Client, r *api.Release) (state, message string) {
	switch {
	case r.Spec.Canary != nil && r.Spec.Canary.Failure != "":
		return stateNotReady, "the last canary failed: " + r.Spec.Canary.Failure
	case r.Spec.Canary != nil:
		return stateProgressing, "a canary is running or held"
	case r.Annotations[api.AnnotationIncomplete] != "" || r.Spec.PendingHooks != "":
		return stateNotReady, "the last apply has not finished"
	case r.Spec.Digest == "":
		return stateUnknown, "its record is damaged; see 'writ history " + r.Name + " -n " + r.Namespace + "'"
	}

	pending, err := apply.Look(ctx, c, listLastingObjects(r))
	if err != nil {
		return stateUnknown, err.Error()
	}
	if i := slices.IndexFunc(pending, isFailing); i >= 0 {
		return stateNotReady, describeProgress(pending[i])
	}

	missing, forbidden, err := diagnose.ListMissing(ctx, c, r)
	switch {
	case err != nil:
		return stateUnknown, err.Error()
	case len(missing) == 1:
		return stateNotReady, missing[0].String() + " is missing"
	case len(missing) > 1:
		return stateNotReady, fmt.Sprintf("%s and %s are missing", missing[0], phrase.Count(len(missing)-1, "more object"))
	case len(pending) > 0:
		return stateProgressing, describeProgress(pending[0])
	case len(forbidden) > 0:
		return stateUnknown, fmt.Sprintf("its workloads are ready, but you may not read %d of its objects, such as %s", len(forbidden), forbidden[0])
	}
	return stateReady, ""
}

func describeProgress(p apply.Progress) string { return p.Key.String() + ": " + p.Status.Message }

func isFailing(p apply.Progress) bool {
	return p.Status.State.Trouble() || p.Status.Reason == "NotFound"
}

// listLastingObjects leaves out Jobs, which may be deleted when they end, and the built-in
// kinds that run nothing.
func listLastingObjects(r *api.Release) (keys []object.Key) {
	for _, item := range r.Spec.Inventory {
		_, isBuiltIn := api.Lookup(item.Group, item.Kind)
		if !isBuiltIn || item.Group == api.Deployment.Group {
			keys = append(keys, object.Key{Group: item.Group, Kind: item.Kind, Namespace: item.Namespace, Name: item.Name})
		}
	}
	return keys
}
