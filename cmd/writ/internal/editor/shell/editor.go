package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/term"

	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/atomicfile"
)

// Ctrl-C is mapped to keyCancel, because x/term would end the session on it.
const keyInterrupt, keyCancel = 0x03, 0x18

type lineEditor struct {
	fd     int
	cooked *term.State
	editor *term.Terminal
	run    *Shell
}

func newLineEditor(r *Shell) (*lineEditor, error) {
	t := &lineEditor{fd: int(os.Stdin.Fd()), run: r}
	var err error
	if t.cooked, err = term.GetState(t.fd); err != nil {
		return nil, fmt.Errorf("read the state of the terminal: %w", err)
	}
	screen := struct {
		io.Reader
		io.Writer
	}{interruptMapper{os.Stdin}, os.Stdout}
	t.editor = term.NewTerminal(screen, "")
	t.editor.AutoCompleteCallback = t.handleKey
	t.editor.History = openHistory()
	return t, nil
}

type interruptMapper struct{ from io.Reader }

func (r interruptMapper) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	for i := range p[:n] {
		if p[i] == keyInterrupt {
			p[i] = keyCancel
		}
	}
	return n, err
}

// readLine uses raw mode only while it reads, so that Ctrl-C is a signal between lines. A
// signal on end acts like Ctrl-D.
func (t *lineEditor) readLine(end <-chan os.Signal) (string, error) {
	if _, err := term.MakeRaw(t.fd); err != nil {
		return "", fmt.Errorf("edit a line: %w", err)
	}
	defer func() { _ = term.Restore(t.fd, t.cooked) }()
	if width, height, err := term.GetSize(t.fd); err == nil && width > 0 {
		_ = t.editor.SetSize(width, height)
	}
	t.editor.SetPrompt(terminal.Paint(t.run.UI.Color, terminal.Bold, t.run.session.Target().String()+"> "))
	type read struct {
		line string
		err  error
	}
	lines := make(chan read, 1)
	go func() { // ends with the line, or with the process
		line, err := t.editor.ReadLine()
		if errors.Is(err, term.ErrPasteIndicator) {
			err = nil
		}
		lines <- read{line, err}
	}()
	select {
	case l := <-lines:
		return l.line, l.err
	case <-end:
		return "", io.EOF
	}
}

func (t *lineEditor) handleKey(line string, pos int, key rune) (string, int, bool) {
	switch key {
	case keyCancel:
		return "", 0, true
	case '\t':
		return t.completeWord(line, pos)
	}
	return "", 0, false
}

// completeWord inserts the common prefix of the candidates, or else lists them.
func (t *lineEditor) completeWord(line string, pos int) (string, int, bool) {
	start, candidates := t.run.session.Complete(context.Background(), line, pos)
	if len(candidates) == 0 {
		return line, pos, true
	}
	prefix := candidates[0]
	for _, c := range candidates[1:] {
		for !strings.HasPrefix(c, prefix) {
			prefix = prefix[:len(prefix)-1]
		}
	}
	prefix = strings.ToValidUTF8(prefix, "")
	if len(candidates) > 1 && len(prefix) <= pos-start {
		fmt.Fprintf(t.editor, "%s\n", strings.Join(candidates, "  "))
		return line, pos, true
	}
	return line[:start] + prefix + line[pos:], start + len(prefix), true
}

const maxHistoryLines = 1000

// history implements term.History with a file. Write errors are ignored.
type history struct {
	file  string
	lines []string // the oldest first
}

func openHistory() *history {
	h := &history{}
	dir, err := host.StateDir()
	if err != nil {
		return h
	}
	h.file = filepath.Join(dir, "repl_history")
	b, err := os.ReadFile(h.file)
	if err != nil {
		return h
	}
	h.lines = strings.Split(strings.TrimSuffix(string(b), "\n"), "\n")
	if more := len(h.lines) - maxHistoryLines; more > 0 {
		h.lines = slices.Clone(h.lines[more:])
		_ = atomicfile.WriteFile(h.file, []byte(strings.Join(h.lines, "\n")+"\n"), atomicfile.Options{Mode: 0o600})
	}
	return h
}

// Add records a line. Lines that set inputs may hold secrets and are not saved.
func (h *history) Add(line string) {
	if strings.TrimSpace(line) == "" || len(h.lines) > 0 && h.lines[len(h.lines)-1] == line {
		return
	}
	h.lines = append(h.lines, line)
	if h.file == "" || strings.HasPrefix(strings.TrimSpace(line), ":s") {
		return
	}
	f, err := os.OpenFile(h.file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return
	}
	defer f.Close()
	_, _ = f.WriteString(line + "\n")
}

func (h *history) Len() int { return len(h.lines) }

func (h *history) At(i int) string { return h.lines[len(h.lines)-1-i] }
