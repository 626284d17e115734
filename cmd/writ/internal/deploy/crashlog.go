package deploy

import (
	"context"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
	"github.com/writ-dev/writ/internal/podstate"
)

// identifyingLines is how many of its last lines tell one crash from another.
const identifyingLines = 10

// varyingWords differ between the runs of one crash, such as times, addresses and IDs.
var varyingWords = regexp.MustCompile(`\w*\d\w*`)

// crashPrinter prints the output of each distinct crash of some workloads once. It reads per
// namespace, since the user may lack cluster-wide access.
type crashPrinter struct {
	cluster *Cluster

	mu    sync.Mutex // guards the fields below
	print func(text string)
	// objects are the objects whose pods count.
	objects map[object.Key]bool
	// outdated are the pods that the change may replace. Their crashes are not the change's.
	outdated map[types.UID]bool
	// handled identifies the runs that need no further look, and printed the distinct crashes.
	handled, printed map[string]bool
}

func newCrashPrinter(c *Cluster, print func(string)) *crashPrinter {
	return &crashPrinter{
		cluster: c, print: print,
		objects: map[object.Key]bool{}, outdated: map[types.UID]bool{}, handled: map[string]bool{}, printed: map[string]bool{},
	}
}

func (p *crashPrinter) addObject(k object.Key) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.objects[k] = true
}

// skipHistory ignores the crashes that are over, and the present pods of changed workloads.
func (p *crashPrinter) skipHistory(ctx context.Context, namespace string, changed map[object.Key]bool) {
	pods, _ := inspect.ListPods(ctx, p.cluster.Direct, namespace) // the wait reports what it cannot read
	for _, pod := range pods {
		if podstate.Ended(pod) {
			p.outdated[pod.UID] = true
		} else {
			p.outdated[pod.UID] = slices.ContainsFunc(inspect.ListOwners(ctx, p.cluster.Direct, pod), func(k object.Key) bool { return changed[k] })
		}

		for _, s := range listStatuses(pod) {
			if exit := diagnose.FindCrash(pod, s); exit != nil && (s.Ready || podstate.Ended(pod)) {
				p.handled[identifyRun(pod, s, exit)] = true
			}
		}
	}
}

// printNew prints the crashes of a pod that have not been handled. It returns the workload and
// the status of a container that has a new crash, if there is one.
func (p *crashPrinter) printNew(ctx context.Context, pod *corev1.Pod) (workload object.Key, crashed *corev1.ContainerStatus) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if pod.DeletionTimestamp != nil || p.outdated[pod.UID] {
		return workload, nil
	}
	for _, s := range listStatuses(pod) {
		exit := diagnose.FindCrash(pod, s)
		if exit == nil || p.handled[identifyRun(pod, s, exit)] || podstate.IsEndedByNode(exit) || isAboutToRestart(pod, s) {
			continue
		}

		owners := inspect.ListOwners(ctx, p.cluster.Direct, pod)
		if !p.includes(ctx, owners) {
			return workload, nil
		}

		workload, crashed = owners[len(owners)-1], &s
		p.printOnce(ctx, workload, pod, s)
		p.handled[identifyRun(pod, s, exit)] = ctx.Err() == nil
	}
	return workload, crashed
}

func (p *crashPrinter) includes(ctx context.Context, owners []object.Key) bool {
	if slices.ContainsFunc(owners, func(k object.Key) bool { return p.objects[k] }) {
		return true
	}

	all, _ := inspect.AddProvisioned(ctx, p.cluster.Direct, slices.Collect(maps.Keys(p.objects))) // the Dependency's status reports the rest
	return slices.Contains(all, owners[len(owners)-1])
}

// printFailing prints the crashes that keep objects from being ready, unless they have been
// printed. It catches up before the command ends or a hook is deleted.
func (p *crashPrinter) printFailing(ctx context.Context, pending []apply.Progress) {
	p.mu.Lock()
	defer p.mu.Unlock()

	wanted := map[object.Key]bool{}
	namespaces := map[string]bool{}
	for _, o := range pending {
		wanted[o.Key] = true
		namespaces[o.Key.Namespace] = true
	}
	delete(namespaces, "")

	for namespace := range namespaces {
		pods, _ := inspect.ListPods(ctx, p.cluster.Direct, namespace) // the wait reports what it cannot read
		for _, pod := range pods {
			for _, s := range listStatuses(pod) {
				if exit := diagnose.FindCrash(pod, s); exit == nil || s.Ready || podstate.IsEndedByNode(exit) {
					continue
				}

				owners := inspect.ListOwners(ctx, p.cluster.Direct, pod)
				if slices.ContainsFunc(owners, func(k object.Key) bool { return wanted[k] }) {
					p.printOnce(ctx, owners[len(owners)-1], pod, s)
				}
			}
		}
	}
}

func (p *crashPrinter) printOnce(ctx context.Context, workload object.Key, pod *corev1.Pod, s corev1.ContainerStatus) {
	log := diagnose.ReadCrashLog(ctx, p.cluster.Direct, pod, s)
	if ctx.Err() != nil {
		return
	}

	ending := strings.Join(log.Lines[max(len(log.Lines)-identifyingLines, 0):], "\n")
	ending = varyingWords.ReplaceAllString(strings.ReplaceAll(ending, pod.Name, ""), "")
	id := fmt.Sprintln(workload, s.Name, diagnose.FindCrash(pod, s).ExitCode, ending)
	if p.printed[id] {
		return
	}
	p.printed[id] = true

	var text strings.Builder
	label := terminal.Paint(p.cluster.ui.ErrColor, terminal.Red, fmt.Sprintf("%-9s", "crashed"))
	fmt.Fprintf(&text, "%s %s/%s\n", label, workload.Kind, workload.Name)
	log.Lines = log.FormatLines("writ logs " + diagnose.FormatCrashArguments(pod, s) + p.cluster.contextFlag + p.cluster.FormatTargetFlag())
	writeLog(&text, log.LogTail)
	p.print(text.String())
}

func listStatuses(pod *corev1.Pod) []corev1.ContainerStatus {
	return slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
}

func identifyRun(pod *corev1.Pod, s corev1.ContainerStatus, exit *corev1.ContainerStateTerminated) string {
	return fmt.Sprintln(pod.UID, s.Name, exit.ContainerID, exit.FinishedAt.Unix())
}

// isAboutToRestart reports whether a container's first restart, which has no back-off, may be
// under way. Its log could then be that of the next run, so the next status is awaited.
func isAboutToRestart(pod *corev1.Pod, s corev1.ContainerStatus) bool {
	return s.State.Terminated != nil && s.RestartCount == 0 && pod.Spec.RestartPolicy != corev1.RestartPolicyNever && !podstate.Ended(pod)
}

// printCanaryLogs prints recent logs of a failed canary's new pods, the unhealthy ones first.
func (c *Change) printCanaryLogs(ctx context.Context, deployment object.Key) {
	tails, err := diagnose.ReadCanaryLogs(ctx, c.Direct, c.Direct, deployment)
	if err != nil {
		c.ui.Step("warning", "the logs of the new pods cannot be read: %v", err)
	}

	var text strings.Builder
	for _, tail := range tails {
		writeLog(&text, tail)
	}
	c.shown.printAbove(text.String())
}

func writeLog(w io.Writer, log diagnose.LogTail) {
	fmt.Fprintf(w, "  %s\n", terminal.Sanitize(log.Title))
	for _, line := range log.Lines {
		fmt.Fprintf(w, "    %s\n", inspect.CleanLogLine([]byte(line)))
	}
}
