package deploy

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/terminal"
)

// Limits on the logs that are shown after a failed wait.
const failingPods, failingLines = 3, 10

// printFailingContainers prints recent logs of the pending objects' failing containers, as
// far as they are readable. It lists per namespace, since the user may lack cluster-wide
// access.
func printFailingContainers(ctx context.Context, ui *terminal.Printer, c *client.Client, pending []apply.Progress) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	wanted := map[object.Key]bool{}
	listed := map[string]bool{"": true}
	var pods []object.Object
	for _, p := range pending {
		wanted[p.Key] = true
		if !listed[p.Key.Namespace] {
			listed[p.Key.Namespace] = true
			if list, err := c.List(ctx, api.Pod, api.ListOptions{Namespace: p.Key.Namespace}); err == nil {
				pods = append(pods, list.Items...)
			}
		}
	}
	shown := 0
	for _, o := range pods {
		if shown >= failingPods {
			return
		}
		if pod, err := api.Decode[corev1.Pod](o); err == nil && belongsTo(ctx, c, o, wanted) {
			for _, s := range pod.Status.ContainerStatuses {
				if isFailing(s) && printLogTail(ctx, ui, c, pod, s) {
					shown++
				}
			}
		}
	}
}

// printCanaryLogs prints recent logs of a failed canary's new pods, the unhealthy ones first.
func printCanaryLogs(ctx context.Context, ui *terminal.Printer, c *client.Client, deployment object.Key) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	pods, err := apply.ListCanaryPods(ctx, c, deployment)
	if err != nil {
		ui.Step("warning", "the logs of the new pods cannot be read: %v", err)
		return
	}

	slices.SortStableFunc(pods, func(a, b *corev1.Pod) int { return countUnhealthy(b) - countUnhealthy(a) })
	for _, pod := range pods[:min(len(pods), failingPods)] {
		for _, s := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
			hasRun := s.State.Running != nil || findLastExit(s) != nil
			if hasRun && !printLogTail(ctx, ui, c, pod, s) {
				ui.Step("warning", "the log of pod/%s, container %s cannot be read", pod.Name, s.Name)
			}
		}
	}
}

func countUnhealthy(pod *corev1.Pod) (n int) {
	for _, s := range pod.Status.ContainerStatuses {
		if !s.Ready || s.RestartCount > 0 {
			n++
		}
	}
	return n
}

// belongsTo reports whether o is one of the wanted objects, or controlled by one.
func belongsTo(ctx context.Context, c *client.Client, o object.Object, wanted map[object.Key]bool) bool {
	for range 3 { // a Pod, its ReplicaSet, its Deployment
		if wanted[o.Key()] {
			return true
		}
		owner := o.Controller()
		if owner == nil {
			return false
		}
		i := slices.IndexFunc(api.Kinds, func(k api.Kind) bool { return k.Kind == owner.Kind && k.APIVersion() == owner.APIVersion })
		if i < 0 {
			return false
		}
		var err error
		if o, err = c.Get(ctx, api.Kinds[i].Key(o.Namespace(), owner.Name)); err != nil {
			return false
		}
	}
	return false
}

// findLastExit returns how the container's latest finished run ended, or nil.
func findLastExit(s corev1.ContainerStatus) *corev1.ContainerStateTerminated {
	return cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated)
}

func isFailing(s corev1.ContainerStatus) bool {
	t := findLastExit(s)
	return !s.Ready && (s.RestartCount > 0 || t != nil && t.ExitCode != 0)
}

// printLogTail prints the end of the log of the container's latest finished run, or of its first.
func printLogTail(ctx context.Context, ui *terminal.Printer, c *client.Client, pod *corev1.Pod, s corev1.ContainerStatus) bool {
	lines, ok := readLogTail(ctx, c, pod, s)
	if !ok {
		return false
	}
	exit := ""
	if t := findLastExit(s); t != nil {
		exit = fmt.Sprintf(", exit code %d", t.ExitCode)
	}
	fmt.Fprintf(ui.Err, "  the last lines of pod/%s, container %s%s, started %d times:\n", pod.Name, s.Name, exit, s.RestartCount+1)
	if len(lines) == 0 {
		lines = []string{"(no output)"}
	}
	for _, line := range lines {
		fmt.Fprintf(ui.Err, "    %s\n", terminal.Sanitize(line))
	}
	return true
}

// readLogTail reads the run that the status points to. The node may be a restart ahead of
// the status or behind it, so the other run is read if that one has no lines.
func readLogTail(ctx context.Context, c *client.Client, pod *corev1.Pod, s corev1.ContainerStatus) (lines []string, ok bool) {
	restarted := (s.RestartCount > 0 || findLastExit(s) != nil) && s.State.Terminated == nil && (s.State.Waiting == nil || s.State.Waiting.Reason != "CrashLoopBackOff")
	for _, previous := range []bool{restarted, !restarted} {
		log, err := c.Logs(ctx, pod.Namespace, pod.Name, client.LogOptions{
			Container: s.Name, TailLines: new(int64(failingLines)), LimitBytes: 16 << 10, Previous: previous,
		})
		if err != nil {
			continue
		}
		for scanner := bufio.NewScanner(log); scanner.Scan(); {
			lines = append(lines, scanner.Text())
		}
		log.Close()
		if ok = true; len(lines) > 0 {
			break
		}
	}
	return lines, ok
}
