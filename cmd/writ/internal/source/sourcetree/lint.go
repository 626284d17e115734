package sourcetree

import (
	"context"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/worker"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/cache"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/lint"
	"github.com/writ-dev/writ/render/project"
	"github.com/writ-dev/writ/stdlib"
)

// Lint lints a file, or a directory given as DIR or DIR/.... A nested project is linted in
// its own module. Lint may return a partial report with an error.
func Lint(ctx context.Context, name string, settings project.Settings, skipped func(message string)) (*check.Report, error) {
	name = filepath.Clean(strings.TrimSuffix(name, "..."))
	nested := findNestedModules(name, settings)

	report, err := lintModule(ctx, name, nested, settings, skipped)
	for _, dir := range nested {
		if err != nil {
			break
		}

		var more *check.Report
		if more, err = lintModule(ctx, dir, nested, settings, skipped); more != nil {
			report.Add(more)
		}
	}
	return report, err
}

// findNestedModules returns the module roots of the projects below a directory. Search
// directories hold for one module, so with them there is only that.
func findNestedModules(dir string, settings project.Settings) (roots []string) {
	p, err := project.Open(project.Config{Path: filepath.Join(dir, "...")})
	if err != nil || len(settings.Search) > 0 { // linting reports the error
		return nil
	}

	for _, name := range p.FindNested() {
		root, _ := render.ModuleRoot(filepath.Join(p.Dir, name))
		if root != p.Dir && locate.Within(p.Dir, root) && !slices.Contains(roots, root) {
			roots = append(roots, root)
		}
	}
	return roots
}

// lintModule leaves out the nested modules.
func lintModule(ctx context.Context, name string, nested []string, settings project.Settings, skipped func(message string)) (*check.Report, error) {
	s, err := openSources(name, settings)
	if err != nil {
		return nil, err
	}
	root, top, limits := s.root, s.root.Name(), s.file.Limits
	defer root.Close()
	pool, err := worker.NewPool(worker.Options{Root: top, Timeout: limits.Time, Memory: limits.Memory, Stack: limits.Stack})
	if err != nil {
		return nil, err
	}
	defer pool.Close()
	linter := pool.Linter(string(render.Jsonnet))
	if c, err := host.OpenCache(); err == nil {
		session := c.Session(top, root.FS(), stdlib.FS())
		defer func() { _ = session.Close() }() // a lost entry is only a cache miss
		linter = cachedLinter{linter, session}
	}
	evaluators := frontend.NewEvaluators()
	for language := range evaluators {
		evaluators[language] = pool.Evaluator(string(language))
	}

	var exclude []string
	for _, dir := range nested {
		if dir != top && locate.Within(top, dir) {
			exclude = append(exclude, locate.RelativeTo(top)(diag.Position{File: dir}).File)
		}
	}

	report, err := lint.Run(ctx, lint.Options{
		Evaluators: evaluators, Skipped: skipped,
		FS: root.FS(), Name: s.name, Exclude: exclude, Library: stdlib.FS(), Jsonnet: linter,
		Search: lang.Settings{Search: s.file.Search}.Below(s.dir).Search,
	})
	if report == nil {
		return nil, locate.Error(err, top)
	}
	report.Relocate(locate.From(top))
	for i := range report.Documents {
		report.Documents[i].Object = report.Documents[i].Pos.File
	}
	return report, err
}

// cachedLinter reuses findings until a file or one of its imports changes.
type cachedLinter struct {
	lang.Linter
	session *cache.Session
}

func (l cachedLinter) Lint(ctx context.Context, p lang.Program) (found diag.List, reads []lang.Read, err error) {
	question, err := json.Marshal([]any{"lint", p.Entry, p.Settings})
	if err != nil {
		return nil, nil, err
	}
	if b, reads, ok := l.session.Recall(string(question)); ok && json.Unmarshal(b, &found) == nil {
		return found, reads, nil
	}
	found, reads, err = l.Linter.Lint(ctx, p)
	if err != nil {
		return nil, nil, err
	}
	if b, err := json.Marshal(found); err == nil {
		l.session.Remember(string(question), reads, b)
	}
	return found, reads, nil
}
