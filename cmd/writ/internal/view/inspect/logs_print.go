package inspect

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"golang.org/x/sync/errgroup"
	"golang.org/x/term"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/view/graph"
)

// LogRequest is the command line of writ logs.
type LogRequest struct {
	client.LogOptions
	// Target is a bare name or KIND/NAME. It is empty for the project.
	Namespace, Target        string
	Grep                     string
	Regexp, WithDependencies bool
	// FindProject returns what an empty Target stands for.
	FindProject func(context.Context) (Scope, error)
}

// ParseAge reads a duration that may have days and weeks, such as 1d12h.
func ParseAge(text string) (time.Duration, error) {
	age, err := time.ParseDuration(regexp.MustCompile(`[0-9.]+[dw]`).ReplaceAllStringFunc(text, func(part string) string {
		n, err := strconv.ParseFloat(part[:len(part)-1], 64)
		if err != nil {
			return part
		}
		return strconv.FormatFloat(n*map[byte]float64{'d': 24, 'w': 7 * 24}[part[len(part)-1]], 'f', -1, 64) + "h"
	}))
	if err != nil || age < 0 {
		return 0, errors.New("must be a duration such as 5m, 12h, 2d or 1w")
	}
	return age, nil
}

// PrintLogs streams the current logs of existing pods. It searches instead, which
// includes deleted pods, if r has a filter or its target has no pods.
func PrintLogs(ctx context.Context, ui *terminal.Printer, c *client.Client, r LogRequest) error {
	q := api.LogQuery{Container: r.Container, Since: r.Since, Grep: r.Grep, Regexp: r.Regexp, PerContainer: true}
	pattern, err := q.CompilePattern()
	if err != nil {
		return terminal.Usagef("--grep: %v", err)
	}
	if r.Regexp && r.Grep == "" {
		return terminal.UsageError("--regexp needs --grep EXPRESSION")
	}
	if r.TailLines != nil {
		q.Tail = int(*r.TailLines)
	}
	p := &logPrinter{ui: ui, client: c, request: r, pattern: pattern}
	if f, ok := ui.Out.(*os.File); ok {
		p.sanitize = term.IsTerminal(int(f.Fd()))
	}
	if r.Target == "" {
		return p.printProject(ctx, q)
	}

	unknown, err := resolveName(ctx, c, &p.request)
	if err != nil {
		return err
	}
	err = p.printTarget(ctx, q)
	if errors.Is(err, errNoLogs) || apierrors.IsNotFound(err) {
		return cmp.Or(unknown, err)
	}
	return err
}

// endlessKinds are the workloads that get new pods, so that following them has no end.
var endlessKinds = []string{api.Deployment.Kind, api.StatefulSet.Kind, api.DaemonSet.Kind, api.CronJob.Kind, api.ReplicaSet.Kind, api.ReplicationController.Kind}

var errNoLogs = errors.New("no pod of it has written a line in the last 7 days")

func (p *logPrinter) isFollowing() bool { return p.request.Follow && !p.request.Previous }

func (p *logPrinter) canSearch() bool {
	r := p.request
	return !r.Follow && !r.Previous && (r.TailLines == nil || *r.TailLines > 0)
}

func (p *logPrinter) printTarget(ctx context.Context, q api.LogQuery) error {
	r, c := p.request, p.client
	kind, name, err := parseLogTarget(r.Target)
	if err != nil {
		return err
	}

	q.Namespace = r.Namespace
	q.Kind = kind.Kind
	q.Name = name
	if r.WithDependencies {
		p.dependencies, p.notes = listDependencyQueries(ctx, c, q)
	}
	if p.isFollowing() && slices.Contains(endlessKinds, kind.Kind) {
		return p.followWorkload(ctx, kind.Key(r.Namespace, name), q)
	}

	canSearch := graph.IsWorkload(q.Kind) && p.canSearch()
	if canSearch && (r.Grep != "" || !r.Since.IsZero() || r.WithDependencies) {
		return p.search(ctx, q)
	}
	pods, err := FindPods(ctx, c, q.Namespace, q.Target())
	if canSearch && (apierrors.IsNotFound(err) || errors.Is(err, ErrNoPods)) {
		p.hasNoPods = kind.Kind != api.Pod.Kind
		return p.search(ctx, q)
	} else if err != nil {
		return err
	}

	sources, err := listLogSources(pods, q.Container, q.InitContainers)
	if err != nil {
		return err
	}
	if r.Follow || r.Previous {
		return p.stream(ctx, sources)
	}
	return p.streamStarted(ctx, pods, sources)
}

// streamStarted is stream with a note instead of each container that has not started.
func (p *logPrinter) streamStarted(ctx context.Context, pods []*corev1.Pod, sources []api.LogSource) error {
	var started []api.LogSource
	var waiting []string
	for _, source := range sources {
		pod := pods[slices.IndexFunc(pods, func(pod *corev1.Pod) bool { return pod.Name == source.Pod })]
		if reason := findWaitReason(pod, source.Container); reason != "" {
			waiting = append(waiting, fmt.Sprintf("container %s of pod %s has not started yet (%s)", source.Container, source.Pod, terminal.Sanitize(reason)))
		} else {
			started = append(started, source)
		}
	}
	if len(started) == 0 {
		return fmt.Errorf("there are no logs: %s; 'writ logs -f' waits for them", strings.Join(waiting, ", and "))
	}

	for _, message := range waiting {
		p.notes = append(p.notes, api.LogNote{Message: message})
	}
	p.prefix = len(sources) > 1
	return p.stream(ctx, started)
}

// findWaitReason returns why a container has never started, or "" if it may have logs.
func findWaitReason(pod *corev1.Pod, container string) string {
	for _, s := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if s.Name == container && s.State.Waiting != nil && !hasStarted(s) {
			return cmp.Or(s.State.Waiting.Reason, "Waiting")
		}
	}
	if pod.Status.Phase == corev1.PodPending && len(pod.Status.ContainerStatuses) == 0 {
		return string(corev1.PodPending)
	}
	return ""
}

// logPrinter prints the result of one LogRequest.
type logPrinter struct {
	ui           *terminal.Printer
	client       *client.Client
	request      LogRequest
	pattern      api.LogPattern
	dependencies []api.LogQuery
	notes        []api.LogNote
	// hasNoPods is set if a search replaces the current logs of a workload.
	hasNoPods bool
	// sanitize is set for a terminal, and prefix if there are several containers.
	sanitize, prefix bool
	// mu guards the output while several logs are read.
	mu sync.Mutex
}

func (p *logPrinter) search(ctx context.Context, q api.LogQuery) error {
	result, err := SearchLogs(ctx, p.client, q)
	if err != nil {
		return err
	}
	found := api.LogCollector{Query: api.LogQuery{Since: q.Since}}
	found.Merge(result)
	if p.hasNoPods && result.Containers > 0 {
		found.Note(api.LogNote{Message: q.Target() + " has no current pods, so these logs are from earlier pods"})
	}

	for _, dependency := range p.dependencies {
		result, err := SearchLogs(ctx, p.client, dependency)
		if found.Merge(result); err != nil {
			found.Note(noteUnreadDependency(dependency, err))
		}
	}
	found.Merge(api.LogResult{Notes: p.notes})
	result = found.Result()
	p.prefix = result.Containers > 1 || len(p.dependencies) > 0
	if err := p.printResult(result); err != nil || result.Containers > 0 {
		return err
	}
	if q.Container != "" {
		return fmt.Errorf("no logs of a container named %q in %s in namespace %s", q.Container, q.Target(), q.Namespace)
	}
	q.InitContainers, q.Grep, q.Tail = true, "", 1
	if all, err := SearchLogs(ctx, p.client, q); err == nil && len(all.Lines) > 0 {
		return fmt.Errorf("only init containers of %s have logs; add -c %s", q.Target(), terminal.Sanitize(all.Lines[len(all.Lines)-1].Container))
	}
	return fmt.Errorf("logs of %s not found in namespace %s: %w; check the name and -n", q.Target(), q.Namespace, errNoLogs)
}

func (p *logPrinter) printResult(result api.LogResult) error {
	out := bufio.NewWriter(p.ui.Out)
	for _, line := range result.Lines {
		if p.request.Timestamps {
			line.Text = append([]byte(line.Time.UTC().Format("2006-01-02T15:04:05.000000000Z ")), line.Text...)
		}
		_ = p.writeLine(out, line.LogSource, line.Text) // Flush returns it
	}
	return errors.Join(out.Flush(), p.printNotes(result.Notes))
}

// printNotes returns an error if lines may be missing.
func (p *logPrinter) printNotes(notes []api.LogNote) (err error) {
	for _, n := range notes {
		label := "note"
		if n.Incomplete {
			label, err = "incomplete", terminal.ExitError(1)
		}
		fmt.Fprintf(p.ui.Err, "%s: %s\n", label, terminal.Sanitize(n.Message))
	}
	return err
}

// stream prints the logs of containers as their lines arrive.
func (p *logPrinter) stream(ctx context.Context, sources []api.LogSource) error {
	own := len(sources)
	for _, dependency := range p.dependencies {
		more, err := findLogSources(ctx, p.client, dependency)
		if sources = append(sources, more...); err != nil {
			p.notes = append(p.notes, noteUnreadDependency(dependency, err))
		}
	}
	incomplete := p.printNotes(p.notes)
	p.prefix = p.prefix || len(sources) > 1
	g, ctx := errgroup.WithContext(ctx)
	for i, source := range sources {
		g.Go(func() error {
			var warnings []string
			err := readLogLines(ctx, p.client.CollectWarnings(&warnings), source, p.request.LogOptions, func(line []byte) error {
				return p.printLine(source, line, &warnings)
			})
			if err == nil || i < own || ctx.Err() != nil {
				return err
			}
			p.mu.Lock()
			defer p.mu.Unlock()
			incomplete = p.printNotes([]api.LogNote{noteUnreadDependency(api.LogQuery{Namespace: source.Namespace, Kind: api.Pod.Kind, Name: source.Pod}, err)})
			return nil
		})
	}
	if err := g.Wait(); err != nil && !errors.Is(err, context.Canceled) {
		return err
	}
	return incomplete
}

// printLine prints and clears the server's warnings, and then prints a line if it matches.
func (p *logPrinter) printLine(source api.LogSource, line []byte, warnings *[]string) error {
	for _, warning := range *warnings {
		p.warn("%s/%s: %s", source.Pod, source.Container, warning)
	}
	*warnings = nil

	text := line
	if p.request.Timestamps {
		_, text, _ = bytes.Cut(line, []byte{' '})
	}
	if !p.pattern.Match(text) {
		return nil
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	return p.writeLine(p.ui.Out, source, line)
}

var colorCodes = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile("\x1b\\[[0-9;]*m") })

// CleanLogLine removes colors, and replaces what could move or reorder the text around it.
func CleanLogLine(line []byte) string {
	return strings.Map(func(c rune) rune {
		if unicode.Is(unicode.Bidi_Control, c) {
			return unicode.ReplacementChar
		}
		return c
	}, terminal.Sanitize(colorCodes().ReplaceAllString(strings.TrimSuffix(string(line), "\r"), "")))
}

func (p *logPrinter) writeLine(w io.Writer, source api.LogSource, line []byte) error {
	text, prefix := string(line), ""
	if p.sanitize {
		text = CleanLogLine(line)
	}
	if p.prefix {
		if prefix = source.Pod + "/" + source.Container + " "; source.Namespace != p.request.Namespace {
			prefix = source.Namespace + "/" + prefix
		}
		prefix = terminal.Paint(p.ui.Color, terminal.Dim, terminal.Sanitize(prefix))
	}
	_, err := io.WriteString(w, prefix+text+"\n")
	return err
}
