// Package sourcetree formats, lints and documents source files, and writes rendered
// documents to a directory.
package sourcetree

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/docs"
	"github.com/writ-dev/writ/render/project"
	"github.com/writ-dev/writ/stdlib"
)

// runCancelable returns early when ctx ends, since parsers cannot be interrupted. do keeps
// running, so it must have no side effects.
func runCancelable[T any](ctx context.Context, do func() (T, error)) (result T, err error) {
	done := make(chan func(), 1)
	go func() {
		r, e := do()
		done <- func() { result, err = r, e }
	}()
	select {
	case take := <-done:
		take()
	case <-ctx.Done():
		err = ctx.Err()
	}
	return result, err
}

func formatSource(ctx context.Context, file string, src []byte) ([]byte, error) {
	return runCancelable(ctx, func() ([]byte, error) { return frontend.Format(filepath.ToSlash(file), src) })
}

// FormatStream prints the formatted contents of in, as if it were the named file.
func FormatStream(ctx context.Context, ui *terminal.Printer, file string, in io.Reader) error {
	src, err := io.ReadAll(io.LimitReader(in, lang.MaxFileSize+1))
	if err != nil {
		return err
	}
	if len(src) > lang.MaxFileSize {
		return diag.Errorf(diag.Position{File: file}, "FORMAT", "is larger than %d MiB", lang.MaxFileSize>>20)
	}
	out, err := formatSource(ctx, file, src)
	if err != nil {
		return err
	}
	_, err = ui.Out.Write(out)
	return err
}

// FormatFile reports whether a file needs formatting, and optionally rewrites it.
func FormatFile(ctx context.Context, file string, rewrite bool) (bool, error) {
	name, err := filepath.EvalSymlinks(file) // keep symlinks
	if err != nil {
		return false, lang.Failure(diag.Position{}, file, err)
	}
	src, err := lang.ReadSourceFile(name)
	if err != nil {
		return false, lang.Failure(diag.Position{}, file, err)
	}
	out, err := formatSource(ctx, file, src)
	if err != nil || bytes.Equal(src, out) {
		return false, err
	}
	if !rewrite {
		return true, nil
	}
	err = atomicfile.WriteFile(name, out, atomicfile.Options{Mode: 0o644})
	return err == nil, err
}

// sources are a file or directory in an open module root.
type sources struct {
	root      *os.Root
	name, dir string         // relative to root, with slashes
	file      render.Project // only Limits and Search are set
}

func openSources(name string, settings project.Settings) (*sources, error) {
	full, err := filepath.Abs(name)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(full)
	if err != nil {
		return nil, diag.List{{Message: "no such file or directory: " + name}}
	}
	dir := full
	if !info.IsDir() {
		dir = filepath.Dir(full)
	}
	top, _ := render.ModuleRoot(dir)
	s := &sources{}
	if p, err := render.LoadProjectIn(top, dir); err == nil { // lint reports an invalid one
		s.file.Limits = p.Limits
	}
	if top, err = settings.Override(&s.file, top, dir); err != nil {
		return nil, err
	}
	move := locate.RelativeTo(top)
	s.name = lang.CorrectCase(os.DirFS(top), move(diag.Position{File: full}).File)
	s.dir = lang.CorrectCase(os.DirFS(top), move(diag.Position{File: dir}).File)
	s.root, err = os.OpenRoot(top)
	return s, err
}

// ExtractDocs documents a file or directory, or the standard library if name is "std".
func ExtractDocs(ctx context.Context, name string) ([]lang.Page, error) {
	return runCancelable(ctx, func() ([]lang.Page, error) { return extractPages(name) })
}

func extractPages(name string) ([]lang.Page, error) {
	if name == "std" {
		return docs.Library(stdlib.FS())
	}
	s, err := openSources(name, project.Settings{})
	if err != nil {
		return nil, err
	}
	defer s.root.Close()
	pages, err := docs.Pages(s.root.FS(), s.name)
	if err != nil {
		return nil, locate.Error(err, s.root.Name())
	}
	if len(pages) == 0 {
		return nil, diag.List{{Message: "nothing is documented in " + name, Hint: "write comments before definitions, functions and packages"}}
	}
	return pages, nil
}

// CheckDocs fails if the documentation in out is not up to date.
func CheckDocs(pages []lang.Page, name, out string) error {
	old, err := docs.Outdated(pages, out)
	if err != nil {
		return err
	}
	var problems diag.List
	for _, o := range old {
		problems = append(problems, diag.Diagnostic{Code: "DOCS", Message: filepath.ToSlash(o), Hint: fmt.Sprintf("run: writ docs %s --out %s", shellword.Quote(name), shellword.Quote(out))})
	}
	return problems.Err()
}
