// Package terminal writes a command's results to standard output, and its progress,
// warnings and prompts to standard error.
package terminal

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"golang.org/x/term"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Printer is the output of one command.
type Printer struct {
	Out, Err io.Writer
	// Color and ErrColor enable colors on Out and Err. Live allows redrawing on Err.
	Color, ErrColor, Live bool
	// Arguments holds the command line, for messages that tell the user to repeat it.
	Arguments []string

	mu           sync.Mutex // guards the fields below, and Err while programs are evaluated
	timer        *time.Timer
	counter      string
	counterShown bool
	// printed holds the lines of StepOnce.
	printed []string

	held heldSteps
}

// New detects what the two streams support.
func New(stdout, stderr *os.File) *Printer {
	live := func(f *os.File) bool { return term.IsTerminal(int(f.Fd())) && os.Getenv("TERM") != "dumb" }
	color := os.Getenv("NO_COLOR") == ""
	return &Printer{Out: stdout, Err: stderr, Color: color && live(stdout), ErrColor: color && live(stderr), Live: live(stderr)}
}

// UsageError reports an invalid command line.
type UsageError string

func (e UsageError) Error() string { return string(e) }

// Usagef returns a UsageError with a formatted message.
func Usagef(format string, args ...any) error { return UsageError(fmt.Sprintf(format, args...)) }

// ExitError ends the command with an exit code and no further message.
type ExitError int

func (e ExitError) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

// Styles for Paint.
const (
	Bold   = "\x1b[1m"
	Dim    = "\x1b[2m"
	Red    = "\x1b[31m"
	Green  = "\x1b[32m"
	Yellow = "\x1b[33m"
)

// Paint applies a style to s if on is true.
func Paint(on bool, code, s string) string {
	if !on {
		return s
	}
	return code + s + "\x1b[0m"
}

// Sanitize replaces control characters in untrusted text.
func Sanitize(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\t' {
			return '\uFFFD'
		}
		return r
	}, text)
}

// Step prints a labeled status line.
func (ui *Printer) Step(name, format string, args ...any) {
	line := fmt.Sprintf("%s %s\n", Paint(ui.ErrColor, Bold, fmt.Sprintf("%-9s", name)), fmt.Sprintf(format, args...))
	if !ui.held.add(name, line) {
		fmt.Fprint(ui.Err, ui.held.take()+line)
	}
}

// StepOnce is Step for a line that several parts of a command may print.
func (ui *Printer) StepOnce(name, text string) {
	ui.mu.Lock()
	defer ui.mu.Unlock()

	if line := name + " " + text; !slices.Contains(ui.printed, line) {
		ui.printed = append(ui.printed, line)
		ui.Step(name, "%s", text)
	}
}

// Encode prints v as YAML if format is "yaml", and otherwise as JSON.
func (ui *Printer) Encode(format string, v any) error {
	var text bytes.Buffer
	enc := json.NewEncoder(&text)
	enc.SetIndent("", "  ")
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return err
	}
	b := text.Bytes()
	if format == "yaml" {
		var err error
		if b, err = yaml.JSONToYAML(b); err != nil {
			return err
		}
	}
	_, err := ui.Out.Write(b)
	return err
}

// CanAsk reports whether standard input is a terminal.
func (ui *Printer) CanAsk() bool { return term.IsTerminal(int(os.Stdin.Fd())) }

// Confirm asks a yes/no question and returns an error unless the answer is yes.
func (ui *Printer) Confirm(question string) error {
	if !ui.CanAsk() {
		return UsageError("cannot ask for confirmation: standard input is not a terminal; use --yes")
	}
	fmt.Fprintf(ui.Err, "%s [y/N] ", question)
	answer, err := bufio.NewReader(os.Stdin).ReadString('\n')
	if err != nil {
		return fmt.Errorf("read the answer: %w", err)
	}
	switch strings.ToLower(strings.TrimSpace(answer)) {
	case "y", "yes":
		return nil
	}
	return errors.New("not applied")
}

// Warnf prints one warning.
func (ui *Printer) Warnf(format string, args ...any) {
	fmt.Fprintln(ui.Err, Paint(ui.ErrColor, Yellow, "warning:"), fmt.Sprintf(format, args...))
}

// MaxWarnings limits how many warnings are printed at once.
const MaxWarnings = 20

// Warn prints warnings with their codes, merging those with the same cause.
func (ui *Printer) Warn(warnings diag.List) {
	all := warnings.Joined()
	for i, w := range all {
		if i == MaxWarnings {
			ui.Warnf("%d more", len(all)-i)
			break
		}

		text := w.Error()
		if w.Code != "" {
			text += " [" + w.Code + "]"
		}
		ui.Warnf("%s", text)
	}
}

// PrintTraces prints std.trace output. It is safe for concurrent use.
func (ui *Printer) PrintTraces(traces []lang.Trace) {
	ui.mu.Lock()
	defer ui.mu.Unlock()
	for _, t := range traces {
		ui.drawCounter("")
		fmt.Fprintf(ui.Err, "TRACE: %s %s\n", t.Pos, t.Text)
		ui.drawCounter(ui.counter)
	}
}

// ShowCounter shows the progress of a slow render on a terminal. A total of 0 clears it.
func (ui *Printer) ShowCounter(done, total int) {
	ui.mu.Lock()
	defer ui.mu.Unlock()
	if total == 0 {
		ui.drawCounter("")
		ui.timer, ui.counterShown = nil, false
		return
	}
	ui.counter = fmt.Sprintf("rendering %d of %d", done, total)
	ui.drawCounter(ui.counter)
	if ui.Live && ui.timer == nil {
		ui.timer = time.AfterFunc(300*time.Millisecond, func() {
			ui.mu.Lock()
			defer ui.mu.Unlock()
			ui.counterShown = ui.timer != nil
			ui.drawCounter(ui.counter)
		})
	}
}

func (ui *Printer) drawCounter(text string) {
	if ui.counterShown {
		fmt.Fprint(ui.Err, "\r\x1b[K", text)
	}
}
