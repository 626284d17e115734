package suggest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/writ-dev/writ/cmd/writ/internal/advise/proof"
	"github.com/writ-dev/writ/cmd/writ/internal/source/declare"
	"github.com/writ-dev/writ/cmd/writ/internal/source/outline"
	"github.com/writ-dev/writ/cmd/writ/internal/view/undeclared"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
	"github.com/writ-dev/writ/render"
)

// outcome is a suggestion in the JSON output of --write.
type outcome struct {
	undeclared.Entry
	// File is where it was written, and Error why it was not.
	File  string `json:"file,omitempty"`
	Error string `json:"error,omitempty"`
}

// result is what became of a change.
type result struct {
	change
	file string
	err  error
}

// writer collects the proven edits in memory.
type writer struct {
	*session
	editor  *proof.Editor
	current *proof.Draft
	results []result
}

// newWriter renders the project as it is on disk.
func (s *session) newWriter(ctx context.Context) (*writer, error) {
	editor := proof.NewEditor(s.project)
	if s.isKubernetes {
		editor.KubernetesEnvironments = []string{s.environment.Name}
	}

	current, err := editor.Render(ctx, nil)
	if err == nil && current.Bundles[s.environment.Name] == nil {
		err = errors.New("the environment is not rendered")
	}
	if err != nil {
		return nil, fmt.Errorf("nothing was written, because the proof needs all environments: %w", err)
	}
	return &writer{session: s, editor: editor, current: current}, nil
}

// getBundle returns the selected environment, with the edits that are proven so far.
func (w *writer) getBundle() *render.Bundle {
	return w.current.Bundles[w.environment.Name]
}

// write adds what it can to the source, and fails if anything remains.
func (s *session) write(ctx context.Context, report *undeclared.Report) error {
	ui := s.Connector.UI
	report.PrintNotes(ui)

	results, err := s.makeChanges(ctx, s.listChanges(report))
	if err != nil {
		return err
	}

	outcomes := []outcome{}
	for _, r := range results {
		o := outcome{File: r.file}
		if r.err != nil {
			o.Error = r.err.Error()
			ui.Step("skipped", "%s: %v", r.title, r.err)
		} else if s.Output == "" {
			fmt.Fprintf(ui.Out, "%s: added %s\n", r.file, r.title)
		}

		for _, o.Entry = range r.entries {
			outcomes = append(outcomes, o)
		}
	}
	for _, a := range report.Skipped {
		outcomes = append(outcomes, outcome{Attempt: a, Error: a.Fix})
	}

	if len(outcomes) == 0 {
		fmt.Fprintln(ui.Err, report.DescribeEmpty())
	}
	if s.Output != "" {
		if err := ui.Encode(s.Output, outcomes); err != nil {
			return err
		}
	}
	if remaining := countSkipped(outcomes); remaining > 0 {
		return fmt.Errorf("not all was written; the skipped connections (%d) will fail under enforcement", remaining)
	}
	return nil
}

// countSkipped counts each connection once, although it may need several changes.
func countSkipped(outcomes []outcome) int {
	connections := map[[3]string]bool{}
	for _, o := range outcomes {
		if o.Error != "" {
			connections[o.Identify()] = true
		}
	}
	return len(connections)
}

func (s *session) makeChanges(ctx context.Context, changes []change) ([]result, error) {
	if len(changes) == 0 {
		return nil, nil
	}

	w, err := s.newWriter(ctx)
	if err != nil {
		return nil, err
	}

	for _, c := range changes {
		w.makeChange(ctx, c)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	return w.results, w.editor.Save(ctx, w.current)
}

func (w *writer) makeChange(ctx context.Context, c change) {
	file, err := w.tryEdits(ctx, c)
	if err == nil || len(c.parts) == 0 {
		w.results = append(w.results, result{c, file, err})
		return
	}
	for _, part := range c.parts {
		w.makeChange(ctx, part)
	}
}

var errNoPlace = errors.New("the source has no place for it that Writ recognizes; add it by hand")

// tryEdits keeps the first edit that is proven, and returns its file. Otherwise it returns
// the error of the best edit.
func (w *writer) tryEdits(ctx context.Context, c change) (string, error) {
	edits, firstErr := c.listEdits(w.getBundle())
	for _, e := range edits {
		after, err := w.proveEdit(ctx, c, e)
		if err == nil {
			w.current = after
			return nameFromWorkingDir(filepath.Join(w.project.Root, e.file)), nil
		}
		if !errors.Is(err, errNoPlace) {
			firstErr = cmp.Or(firstErr, err)
		}
	}
	return "", cmp.Or(firstErr, errNoPlace)
}

// nameFromWorkingDir shortens the path of a file, which may not exist yet.
func nameFromWorkingDir(path string) string {
	dir, _ := os.Getwd() // Rel then fails
	if name, err := filepath.Rel(dir, path); err == nil {
		return name
	}
	return path
}

func (w *writer) proveEdit(ctx context.Context, c change, e edit) (*proof.Draft, error) {
	if e.file == "" || lang.IsLibrary(e.file) || !filepath.IsLocal(e.file) {
		return nil, errNoPlace
	}

	data, err := w.readFile(e.file)
	if err != nil {
		return nil, err
	}
	if data, err = e.apply(data); err != nil {
		return nil, err
	}

	files := map[string][]byte{}
	maps.Copy(files, w.current.Files)
	files[e.file] = data
	after, err := w.editor.Render(ctx, files)
	if err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n")
		return nil, fmt.Errorf("the project would not render: %s", first)
	}

	if err := checkEffect(w.current, after, w.environment.Name, c.documents); err != nil {
		return nil, err
	}
	if !c.isMade(after.Bundles[w.environment.Name]) {
		return nil, errNoPlace
	}
	return after, nil
}

// apply returns the new content of the edit's file.
func (e edit) apply(data []byte) ([]byte, error) {
	if proof.IsVendored(e.file, data) {
		return nil, fmt.Errorf("%s is vendored", e.file)
	}
	if !utf8.Valid(data) {
		return nil, fmt.Errorf("%s is not UTF-8", e.file)
	}

	text := string(lang.DecodeText(data))
	mark := string(data[:len(data)-len(text)])
	for _, step := range e.steps {
		source := declare.Scan(e.file, text)
		insertion, ok := step(source)
		if !ok {
			return nil, errNoPlace
		}
		text = source.Apply(insertion)
	}

	// A new field can change the alignment of its neighbours.
	edited := []byte(mark + text)
	if outline.Detect(e.file) == outline.CUE && bytes.Equal(formatCUE(e.file, data), data) {
		edited = formatCUE(e.file, edited)
	}
	return edited, nil
}

// formatCUE leaves invalid text as it is, for the proof to report.
func formatCUE(file string, data []byte) []byte {
	if formatted, err := cue.Format(file, data); err == nil {
		return formatted
	}
	return data
}

// readFile returns a file's content, with the edits that are proven so far.
func (w *writer) readFile(file string) ([]byte, error) {
	if data, isEdited := w.current.Files[file]; isEdited {
		return data, nil
	}
	return w.editor.ReadOriginal(file)
}

// nameProjectFile returns the name of writ.yaml in the module.
func (s *session) nameProjectFile() string {
	name, _ := filepath.Rel(s.project.Root, filepath.Join(s.project.Dir, render.ProjectFile)) // both are absolute
	return filepath.ToSlash(name)
}
