package gitsync

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// canaryInterval is how often a running canary is evaluated.
const canaryInterval = 3 * time.Second

// isCanaryRunning reports whether a canary may need evaluation. A pass that has failed
// to read the release assumes so for a while, instead of backing off.
func isCanaryRunning(s *session, release *api.Release, began time.Time) bool {
	if !isRollingOut(&s.source.Status) {
		return false
	}
	if release == nil {
		return time.Since(s.memory.observed) < time.Minute
	}

	c := release.Spec.Canary
	return s.memory.observed.After(began) || c != nil && c.Failure == ""
}

func (a *attempt) findMetrics(ctx context.Context) (metrics diagnose.MetricsClient) {
	// The server's own client has no route to the metrics. Only administrators' Sources use it.
	if _, ok := a.client.(diagnose.MetricsClient); !ok && a.client == a.env.Client && a.plan.HasCanaries() && a.loop.o.Impersonate != nil {
		admin := cmp.Or(a.source.Status.Author, &api.SourceUser{Username: "system:sync", Groups: []string{"system:masters"}})
		if c, err := a.loop.o.Impersonate(ctx, *admin); err == nil { // else the canary says that it has no metrics
			metrics, _ = c.(diagnose.MetricsClient)
		}
	}
	return metrics
}

const (
	// These bound api.SourceStatus.CanaryLogs.
	maxLogLines     = 40
	maxLogLineBytes = 300
	// minMaskedBytes keeps values such as "1" from making a log unreadable.
	minMaskedBytes = 6
)

// captureCanaryLogs returns the Progress function that saves a failed canary's logs before
// its pods are removed. They stay out of the conditions, and so of Events and notifications.
func (a *attempt) captureCanaryLogs(ctx context.Context, logs diagnose.MetricsClient) func(apply.Progress) {
	if logs == nil {
		logs, _ = a.client.(diagnose.MetricsClient)
	}

	return func(x apply.Progress) {
		if x.Status.Reason == apply.ReasonCanary && x.Status.State == converge.Failed {
			saveCanaryLogs(a.session, x.Key, cleanLogs(a.candidate.rendering, a.readCanaryLogs(ctx, logs, x.Key)))
		}
	}
}

// saveCanaryLogs keeps another namespace's logs out of the status, whose readers may have no
// rights there.
func saveCanaryLogs(s *session, deployment object.Key, lines []string) {
	if deployment.Namespace != s.source.Namespace {
		s.env.Logger.Warn("a canary failed", logSource, s.object.Key().String(), "logs", strings.Join(lines, "\n"))
		lines = []string{fmt.Sprintf("%s is outside the Source's namespace, so the last lines of its pods are only in the sync controller's log", deployment)}
	}
	s.source.Status.CanaryLogs = lines
}

func (a *attempt) readCanaryLogs(ctx context.Context, logs diagnose.MetricsClient, deployment object.Key) []string {
	lines := []string{fmt.Sprintf("%s failed at commit %.12s", deployment, a.candidate.commit.ID)}
	tails, err := diagnose.ReadCanaryLogs(ctx, a.client, logs, deployment)
	if err != nil {
		return append(lines, "the logs of the new pods cannot be read: "+err.Error())
	}
	if len(tails) == 0 {
		return append(lines, "there are no logs: no new pod has a container that has started")
	}

	for i, tail := range tails {
		if len(lines)+len(tail.Lines)+1 >= maxLogLines {
			return append(lines, fmt.Sprintf("and the logs of %d more containers", len(tails)-i))
		}

		lines = append(lines, tail.Title)
		for _, line := range tail.Lines {
			lines = append(lines, "  "+line)
		}
	}
	return lines
}

// cleanLogs masks the commit's Secret values, shortens lines and removes control characters.
func cleanLogs(r *Rendering, lines []string) (cleaned []string) {
	values := map[string]bool{}
	for _, d := range r.Documents {
		if secret.Is(d.Object.Key()) {
			secret.Values(d.Object.Tree(), values)
		}
	}

	masked := strings.Split(strings.Join(slices.Collect(maps.Keys(values)), "\n"), "\n")
	masked = slices.DeleteFunc(masked, func(value string) bool { return len(value) < minMaskedBytes })
	mask := secret.NewMask(masked, nil)

	for _, line := range lines {
		line = mask.Value("", line).(string)
		if len(line) > maxLogLineBytes {
			line = line[:maxLogLineBytes] + "..."
		}
		cleaned = append(cleaned, alerting.CleanText(line))
	}
	return cleaned
}

// inspectCanaries describes the canary of a rollout that sync cannot continue, as a clause
// to append to a message. mayChange says that it has to be called again.
func inspectCanaries(ctx context.Context, s *session) (clause string, mayChange bool) {
	hasBegun, held, err := listHeldDeployments(ctx, s)
	if err != nil {
		return "; whether canary pods are running is unknown: " + describe(err), true
	}

	var clauses strings.Builder
	for _, live := range held {
		if !endAbandonedCanary(ctx, s, live) {
			clauses.WriteString(fmt.Sprintf("; %s still has canary pods, which are removed once no apply has checked them for %s", live.Key(), canary.MaxSilence))
		}
	}
	if hasBegun && clauses.String() == "" {
		return "; its canary was ended, and runs again when the rollout continues", false
	}
	return clauses.String(), clauses.Len() > 0
}

// listHeldDeployments also reports whether the release records a canary without a verdict.
func listHeldDeployments(ctx context.Context, s *session) (hasBegun bool, held []object.Object, err error) {
	release, err := getRelease(ctx, s.client, s.source.Status.Rollout.Release)
	if err != nil || release.Spec.Canary == nil || release.Spec.Canary.Failure != "" {
		return false, nil, err
	}

	for _, item := range release.Spec.Inventory {
		k := buildItemKey(item)
		if k != api.Deployment.Key(k.Namespace, k.Name) {
			continue
		}

		live, err := request.Get(ctx, s.client, k)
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
func endAbandonedCanary(ctx context.Context, s *session, live object.Object) bool {
	if s.source.Spec.Suspend || !canary.IsAbandoned(live, time.Now()) {
		return false
	}

	if _, err := canary.End(ctx, s.client, live); err != nil {
		s.env.Logger.Warn("cannot end a canary", logSource, s.object.Key().String(), "error", err)
		return false
	}
	s.recordEvent(ctx, corev1.EventTypeWarning, "CanaryAbandoned", fmt.Sprintf("the new pods of %s were removed, because its rollout cannot continue", live.Key()))
	return true
}
