package gitsync

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	// These bound api.SourceStatus.CanaryLogs.
	maxLogLines     = 40
	maxLogLineBytes = 300
	// minMaskedBytes keeps values such as "1" from making a log unreadable.
	minMaskedBytes = 6
)

// captureCanaryLogs returns the Progress function that saves a failed canary's logs before
// its pods are removed. They stay out of the conditions, and so of Events and notifications.
func (p *pass) captureCanaryLogs(ctx context.Context, logs apply.MetricsClient) func(apply.Progress) {
	if logs == nil {
		logs, _ = p.client.(apply.MetricsClient)
	}

	return func(x apply.Progress) {
		if x.Status.Reason == apply.ReasonCanary && x.Status.State == converge.Failed {
			p.saveCanaryLogs(x.Key, p.cleanLogs(p.readCanaryLogs(ctx, logs, x.Key)))
		}
	}
}

// saveCanaryLogs keeps another namespace's logs out of the status, whose readers may have no
// rights there.
func (p *pass) saveCanaryLogs(deployment object.Key, lines []string) {
	if deployment.Namespace != p.source.Namespace {
		p.env.Logger.Warn("a canary failed", logSource, p.object.Key().String(), "logs", strings.Join(lines, "\n"))
		lines = []string{fmt.Sprintf("%s is outside the Source's namespace, so the last lines of its pods are only in the sync controller's log", deployment)}
	}
	p.source.Status.CanaryLogs = lines
}

func (p *pass) readCanaryLogs(ctx context.Context, logs apply.MetricsClient, deployment object.Key) []string {
	lines := []string{fmt.Sprintf("%s failed at commit %.12s", deployment, p.commit.ID)}
	tails, err := apply.ReadCanaryLogs(ctx, p.client, logs, deployment)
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
func (p *pass) cleanLogs(lines []string) (cleaned []string) {
	values := map[string]bool{}
	for _, d := range p.rendering.Documents {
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
