package ui

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
)

const maxDeletedPods, maxLineBytes = 10, 4096

func (s *server) searchLogs(ctx context.Context, q api.LogQuery) (lines []api.LogLine, v view, err error) {
	q.InitContainers = true
	result, err := inspect.SearchLogs(ctx, s.Direct, q)
	for _, n := range result.Notes {
		v.addNote("%s", n.Message)
	}
	return result.Lines, v, err
}

func formatLine(text []byte) string {
	if len(text) > maxLineBytes {
		text = fmt.Appendf(slices.Clip(text[:maxLineBytes]), "… (%d more bytes)", len(text)-maxLineBytes)
	}
	return inspect.CleanLogLine(text)
}

func (s *server) readLogs(ctx context.Context, r request) (view, error) {
	q := api.LogQuery{Namespace: r.Namespace, Kind: r.Kind, Name: r.Name, Tail: maxRows, Grep: r.query.Get("grep")}
	if pod := r.query.Get("pod"); pod != "" {
		q.Kind, q.Name = api.Pod.Kind, pod
	}
	lines, v, err := s.searchLogs(ctx, q)
	if v.Empty = "No line was found."; len(lines) == maxRows {
		v.addNote("These are the last %d lines. Search, or use 'writ logs', for older ones.", maxRows)
	}
	for _, l := range lines {
		v.addRow(cell{Text: l.Time.Local().Format(time.Stamp), Class: "dim"}, linkPod(r.Key, l.Pod), cell{Text: formatLine(l.Text)})
	}
	return v, err
}

// readFailure shows the output of a failing workload's newest crash, or else its logs. It is
// empty for any other workload.
func (s *server) readFailure(ctx context.Context, r request) (v view, _ error) {
	owned, err := s.listOwned(ctx, r.Key)
	if err != nil {
		return v, err
	}

	state := converge.Of(owned[0], converge.View{Objects: owned}).State
	if state == converge.Done {
		return v, nil
	}

	pods := slices.DeleteFunc(owned, func(o object.Object) bool { return !api.Pod.Is(o) })
	slices.SortStableFunc(pods, func(a, b object.Object) int {
		return strings.Compare(b.Meta().CreationTimestamp, a.Meta().CreationTimestamp)
	})
	for _, o := range pods {
		pod, err := api.Decode[corev1.Pod](o)
		if err != nil {
			return v, err
		}

		for _, crash := range diagnose.ReadCrashLogs(ctx, s.Direct, pod) {
			v.addRow(cell{Text: crash.Title, Class: "dim"})
			for _, line := range crash.Lines {
				v.addRow(cell{Text: formatLine([]byte(line))})
			}
		}
		if len(v.Rows) > 0 {
			return v, nil
		}
	}

	if state.Trouble() {
		return s.readLogs(ctx, request{Key: r.Key})
	}
	return v, nil
}

// readDeletedPods links to the logs that outlive their pods, newest first.
func (s *server) readDeletedPods(ctx context.Context, r request) (view, error) {
	if s.Kubernetes {
		return view{Empty: "Kubernetes does not keep the logs of deleted pods."}, nil
	}
	lines, v, err := s.searchLogs(ctx, api.LogQuery{Namespace: r.Namespace, Kind: r.Kind, Name: r.Name, Tail: 1, PerContainer: true})
	if err != nil {
		return v, err
	}
	pods, err := s.Client.List(ctx, api.Pod, api.ListOptions{Namespace: r.Namespace})
	if err != nil {
		return v, err
	}
	skipped := map[string]bool{}
	for _, p := range pods.Items {
		skipped[p.Name()] = true
	}
	v.Empty = "No log of a deleted pod was found."
	for _, l := range slices.Backward(lines) {
		if c := linkPod(r.Key, l.Pod); !skipped[l.Pod] {
			c.Detail, skipped[l.Pod] = fmt.Sprintf("%.160s", formatLine(l.Text)), true
			v.addRow(c, formatAge(l.Time))
		}
	}
	return v.limitRows(maxDeletedPods), nil
}
