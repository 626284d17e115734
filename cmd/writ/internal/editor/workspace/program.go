package workspace

import (
	"path/filepath"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/cmd/writ/internal/source/outline"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
	"github.com/writ-dev/writ/render/why"
)

// Cursor is a place in the current text of a file, which may be newer than a snapshot.
type Cursor struct {
	File   string
	Text   *Text
	Offset int
}

// newCursor returns the cursor at a position of a text.
func newCursor(text *Text, p diag.Position) Cursor { return Cursor{p.File, text, text.Offset(p)} }

func (c Cursor) scan() *outline.Node { return outline.Scan(outline.Detect(c.File), c.Text.String()) }

// Edit replaces the text between two positions of one file.
type Edit struct {
	Start, End diag.Position
	Text       string
}

func (c Cursor) newEdit(start, end int, text string) Edit {
	return Edit{c.Text.Position(c.File, start), c.Text.Position(c.File, end), text}
}

// listPrograms returns the programs that a file affects, in all environments.
func (s *Snapshot) listPrograms(file string) (programs []why.Rendering) {
	if s.result == nil {
		return nil
	}
	name, _ := s.relativize(file)
	for _, p := range s.result.Programs {
		if _, isRead := findRead(p.Bundle.Reads, name); isRead || file == filepath.Join(s.project.Dir, render.ProjectFile) {
			programs = append(programs, p)
		}
	}
	return programs
}

// newLocator returns a function that finds a position of a program in the cursor's text.
// It returns -1 for one in another file.
func (s *Snapshot) newLocator(c Cursor, p why.Rendering) func(diag.Position) int {
	name, _ := s.relativize(c.File)
	rendered := s.findSource(p).buffers[c.File]
	if filepath.Base(c.File) == render.ProjectFile { // a program does not read it
		rendered = s.loaded[c.File]
	}
	move := rendered.NewMover(c.Text)
	return func(pos diag.Position) int {
		if pos.File != name || pos.Line == 0 {
			return -1
		}
		return c.Text.Offset(move(pos))
	}
}

// newAsker returns an Asker that evaluates the given texts.
func (s *Snapshot) newAsker(buffers Buffers) why.Asker {
	evaluators := map[render.Language]lang.Evaluator{}
	for language := range frontend.NewEvaluators() {
		evaluators[language] = s.module.questions.Evaluator(string(language))
	}
	return why.Asker{
		FS: project.ApplyUnsaved(s.module.root.FS(), s.project.Root, buffers.contents()), Dir: s.dir(),
		Project: s.result.Project.File, Select: s.project.Select, Evaluators: evaluators, Lenient: true,
	}
}
