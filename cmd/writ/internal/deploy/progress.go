package deploy

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// progress shows readiness: redrawn in place on a terminal, otherwise one line per change.
type progress struct {
	*terminal.Printer

	mu    sync.Mutex // guards the fields below, and the lines that are drawn
	order []object.Key
	state map[object.Key]converge.Status
	drawn int
	// printed has the identities of the status lines and warnings so far.
	printed  map[string]bool
	warnings int
	// done has the objects that an earlier list of this plan has shown as ready.
	done map[object.Key]converge.Status
}

// digits vary between the reports of one cause, as in addresses and restart counts.
var digits = regexp.MustCompile(`\d+`)

// isNew reports whether a line with this identity has yet to be printed, and records it.
func (p *progress) isNew(k object.Key, text string) bool {
	id := k.String() + " " + text
	defer func() { p.printed[id] = true }()
	return !p.printed[id]
}

func newProgress(ui *terminal.Printer) *progress {
	return &progress{Printer: ui, state: map[object.Key]converge.Status{}, printed: map[string]bool{}, done: map[object.Key]converge.Status{}}
}

// isAlwaysListed reports whether an object is shown even if it is ready at once.
func isAlwaysListed(k object.Key) bool {
	return k.Kind == api.DependencyKind.Kind || slices.ContainsFunc(api.Workloads, func(w api.Kind) bool { return w.Kind == k.Kind && w.Group == k.Group })
}

// reset begins a new list below the lines that are drawn.
func (p *progress) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()

	for k, s := range p.state {
		if s.State == converge.Done {
			p.done[k] = s
		}
	}

	p.order = nil
	p.drawn = 0
	p.warnings = 0
	clear(p.state)
	clear(p.printed)
}

func (p *progress) update(change apply.Progress) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if !change.Event.IsZero() {
		p.printWarningOnce(change)
		return
	}
	old, known := p.state[change.Key]
	if !known && p.done[change.Key] == change.Status {
		return
	}
	if !known && change.Status.State == converge.Done && change.Status.Reason == "" && !isAlwaysListed(change.Key) {
		return
	}
	if known && (old == change.Status || old.State == converge.Done && change.Status == converge.Status{State: converge.Done}) {
		return
	}
	if !known {
		p.order = append(p.order, change.Key)
	}
	p.state[change.Key] = change.Status
	if p.Live {
		p.redraw()
	} else if p.isNew(change.Key, identifyStatus(change.Status)) {
		fmt.Fprintln(p.Err, p.formatLine(change.Key))
	}
}

// podUID is in the kubelet's messages.
var podUID = regexp.MustCompile(`\([0-9a-f-]{36}\)`)

// podName is how a workload's status names the pod that explains it.
var podName = regexp.MustCompile(`; pod \S+: `)

// identifyStatus returns the same text for statuses that differ only in which pod
// has a problem, or how often. A failure and its back-off alternate.
func identifyStatus(s converge.Status) string {
	switch s.Reason {
	case "ErrImagePull", "ImagePullBackOff":
		return "ImagePull"
	case "Error", "OOMKilled", "CrashLoopBackOff":
		return "Exit"
	}
	if parts := podName.Split(s.Message, 2); len(parts) == 2 || s.State.Trouble() {
		return digits.ReplaceAllString(parts[len(parts)-1], "")
	}
	return s.Message
}

// printWarningOnce prints a warning Event, unless the status or another pod has said the same.
func (p *progress) printWarningOnce(change apply.Progress) {
	e, err := api.Decode[corev1.Event](change.Event)
	if err != nil || e.Type != corev1.EventTypeWarning || e.Reason == api.ReasonObserved || p.warnings >= terminal.MaxWarnings {
		return
	}
	normalize := func(text string) string {
		return digits.ReplaceAllString(strings.ReplaceAll(podUID.ReplaceAllString(text, ""), e.InvolvedObject.Name, ""), "")
	}
	cause := normalize(strings.TrimRight(e.Message, ": \n"))
	if !p.Live && strings.Contains(normalize(change.Status.Message), cause) || !p.isNew(change.Key, e.Reason+cause) {
		return
	}
	p.warnings++
	p.isNew(change.Key, digits.ReplaceAllString(strings.TrimRight(e.Message, ": \n"), "")) // the status may follow the Event
	text := fmt.Sprintf("%s/%s: %s: %s", e.InvolvedObject.Kind, e.InvolvedObject.Name, e.Reason, e.Message)
	p.insert(fmt.Sprintf("  %s %s\n", terminal.Paint(p.ErrColor, terminal.Yellow, "!"), terminal.Sanitize(text)))
}

// printAbove prints lines that stay when the list is redrawn.
func (p *progress) printAbove(lines string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.insert(lines)
}

func (p *progress) insert(lines string) {
	if p.Live && p.drawn > 0 {
		fmt.Fprintf(p.Err, "\x1b[%dA\r\x1b[J", p.drawn)
		p.drawn = 0
	}
	fmt.Fprint(p.Err, lines)
	if p.Live {
		p.redraw()
	}
}

func (p *progress) redraw() {
	if p.drawn > 0 {
		fmt.Fprintf(p.Err, "\x1b[%dA", p.drawn)
	}
	for _, k := range p.order {
		fmt.Fprintf(p.Err, "\r\x1b[K%s\n", p.formatLine(k))
	}
	p.drawn = len(p.order)
}

// spelledOutReasons add nothing to their messages.
var spelledOutReasons = []string{apply.ReasonCanary, converge.ReasonNoStatus, "Deleting", "Terminating", "Settling", "Vanished"}

func (p *progress) formatLine(k object.Key) string {
	s := p.state[k]
	mark := terminal.Paint(p.ErrColor, terminal.Yellow, "…")
	switch s.State {
	case converge.Done:
		mark = terminal.Paint(p.ErrColor, terminal.Green, "✓")
	case converge.Stuck, converge.Failed:
		mark = terminal.Paint(p.ErrColor, terminal.Red, "✗")
	}
	if s.Reason == converge.ReasonUnverified {
		mark = terminal.Paint(p.ErrColor, terminal.Yellow, "?")
	}
	text := s.Message
	if s.State != converge.Done && !slices.Contains(spelledOutReasons, s.Reason) && !strings.Contains(text, s.Reason) {
		text = strings.Trim(s.Reason+": "+text, ": ")
	}
	if p.Live && len(text) > 100 { // a wrapped line cannot be redrawn
		text = text[:97] + "..."
	}
	return fmt.Sprintf("  %s %-28s %s", mark, k.Kind+"/"+k.Name, terminal.Paint(p.ErrColor, terminal.Dim, terminal.Sanitize(text)))
}
