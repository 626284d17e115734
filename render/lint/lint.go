// Package lint finds in sources what is not wrong and likely to become so. It
// evaluates programs only to compare their Dependencies with their settings, and to tell a
// program from a package that its subdirectories share. It applies each language's rules,
// this package's rules about projects, and rules about the comments that ignore a finding:
//
//	x: 0755 # writ:ignore OctalNumber the file mode, as kubectl reads it
//
// Such a comment is for the line that it is on or, when it is alone on its
// line, for the next one. It names one rule and a reason. For files that have no
// comments, and for whole files and directories, the project file says
//
//	lint: {ignore: [{rule: UnreadFile, files: [docs], reason: examples in the manual}]}
package lint

import (
	"bytes"
	"context"
	"io/fs"
	"path"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
)

// CodeSyntax is the code of a file that cannot be parsed.
const CodeSyntax = "Syntax"

// The rules that are no language's.
var (
	syntax       = lang.Rule{Code: CodeSyntax, Text: "a file with a syntax error; can be ignored only in writ.yaml"}
	badIgnore    = lang.Rule{Code: "BadIgnore", Text: "a writ:ignore comment or lint.ignore entry without a known rule and a reason"}
	unusedIgnore = lang.Rule{Code: "UnusedIgnore", Text: "a writ:ignore comment or lint.ignore entry that suppresses nothing"}
)

// Rules lists all rules by code.
func Rules() []lang.Rule {
	all := slices.Concat(cue.Rules(), jsonnet.Rules(), yaml.Rules(), []lang.Rule{syntax, badIgnore, unusedIgnore}, projectRules())
	slices.SortFunc(all, func(a, b lang.Rule) int { return strings.Compare(a.Code, b.Code) })
	return all
}

// Describe is the text of a rule, or "".
func Describe(code string) string {
	for _, r := range Rules() {
		if r.Code == code {
			return r.Text
		}
	}
	return ""
}

// Options say what to look at.
type Options struct {
	// FS is the module root, and Name the file or directory in it.
	FS   fs.FS
	Name string
	// Exclude lists directories of FS to leave out.
	Exclude []string
	// Library is Writ's standard library, which sources import.
	Library fs.FS
	// Search is where Jsonnet looks for imports, besides where the projects say.
	Search []string
	// Jsonnet looks at Jsonnet files, which may take any time and memory; nil
	// means in this process.
	Jsonnet lang.Linter
	// Evaluators render programs for the rule UndeclaredDependency; nil turns it off.
	Evaluators map[render.Language]lang.Evaluator
	// Undeclared, if not nil, is what FindUndeclared returned for all environments of the
	// project. It takes the place of Evaluators.
	Undeclared []Undeclared
	// Skipped, if set, is told when that rule cannot be checked.
	Skipped func(message string)
}

// Run looks at a file, or at all sources below a directory but hidden ones and
// those that are copies or data of tests; and, for a directory, at the projects
// that they belong to. The report's documents are the files. Positions are
// relative to FS. When ctx ends before, there is a report of what was looked at besides
// the error.
func Run(ctx context.Context, o Options) (*check.Report, error) {
	names, err := lang.Sources(o.FS, o.Name, extensions)
	if err != nil {
		return nil, err
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		return slices.ContainsFunc(o.Exclude, func(dir string) bool { return strings.HasPrefix(name, dir+"/") })
	})
	if o.Jsonnet == nil {
		o.Jsonnet = jsonnet.Evaluator{}
	}
	l := &linter{o: o, files: map[string][]byte{}, rendered: map[string]bool{}}
	report := &check.Report{Of: "file", Strict: true}
	for _, name := range names {
		report.Documents = append(report.Documents, check.Document{Object: name, Pos: diag.Position{File: name}, Checked: true})
		data, err := lang.ReadSource(o.FS, name)
		if err != nil {
			l.broken(name, err)
			continue
		}
		l.files[name] = data
		l.names = append(l.names, name)
	}
	l.findProjects()
	l.addUndeclared(o.Undeclared)
	err = l.languages(ctx)
	if err == nil && (len(names) != 1 || names[0] != o.Name) {
		err = l.wholes(ctx)
	}
	if err != nil && ctx.Err() == nil {
		return nil, err
	}
	report.Documents = slices.DeleteFunc(report.Documents, func(d check.Document) bool { return slices.Contains(l.left, d.Object) })
	var findings []check.Finding
	for _, d := range l.ignore() {
		if err != nil && d.Code == unusedIgnore.Code {
			continue // it is not known
		}
		severity := check.Warning
		if d.Code == CodeSyntax {
			severity = check.Error
		}
		findings = append(findings, check.Finding{Diagnostic: d, Severity: severity})
	}
	report.Add(&check.Report{Findings: findings})
	return report, err
}

// wholes looks at what is not about one file.
func (l *linter) wholes(ctx context.Context) error {
	for _, p := range l.projects {
		if err := l.project(ctx, p); err != nil {
			return err
		}
	}
	l.findUnread()
	l.findUndeclared(ctx)
	for _, p := range l.projects {
		l.findUnreadSources(ctx, p)
	}
	return ctx.Err()
}

// linter is one run.
type linter struct {
	o Options
	// names are the files that could be read, in order, and files what is in
	// them.
	names []string
	files map[string][]byte
	// projects are those that the files belong to, inner ones first.
	projects []*project
	found    diag.List
	// left are the files that there was no time for.
	left []string
	// rendered are the files of the projects whose programs all rendered.
	rendered map[string]bool
}

// languages has each file looked at by the rules of its language.
func (l *linter) languages(ctx context.Context) error {
	inCUE := map[string][]byte{}
	var inJsonnet []string
	for _, name := range l.names {
		if err := ctx.Err(); err != nil {
			return err
		}
		var found diag.List
		var err error
		switch path.Ext(name) {
		case ".jsonnet", ".libsonnet":
			inJsonnet = append(inJsonnet, name)
		case ".yaml", ".yml", ".json":
			found, err = yaml.Lint(name, l.files[name])
			if !bytes.Contains(l.files[name], []byte("apiVersion")) {
				err = withoutDialects(err)
			}
		case ".cue":
			inCUE[name] = l.files[name]
		}
		l.found = append(l.found, found...)
		l.broken(name, err)
	}
	found, err := cue.Lint(inCUE)
	l.found = append(l.found, found...)
	l.broken("", err)
	l.allJsonnet(ctx, inJsonnet)
	return ctx.Err()
}

// withoutDialects leaves out what only Kubernetes would not read: files for other
// programs may have comments in JSON, or tags of their own in YAML.
func withoutDialects(err error) error {
	return slices.DeleteFunc(diag.From(err), func(d diag.Diagnostic) bool { return d.Code == "JSON001" || d.Code == "YAML006" }).Err()
}

// allJsonnet looks at Jsonnet files, as many at a time as there are processors:
// each is analysed with all that it imports.
func (l *linter) allJsonnet(ctx context.Context, names []string) {
	type outcome struct {
		found diag.List
		err   error
	}
	outcomes := make([]outcome, len(names))
	for i := range outcomes {
		outcomes[i].err = context.Canceled // until it was looked at
	}
	var next atomic.Int64
	var wg sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for i := int(next.Add(1)) - 1; i < len(names) && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
				outcomes[i].found, outcomes[i].err = l.jsonnet(ctx, names[i])
			}
		})
	}
	wg.Wait()
	for i, name := range names {
		if ctx.Err() != nil && outcomes[i].err != nil {
			l.left = append(l.left, name)
			continue
		}
		l.found = append(l.found, outcomes[i].found...)
		l.broken(name, outcomes[i].err)
	}
}

// jsonnet looks at a Jsonnet file. One whose analysis exceeds a limit has a
// finding of that, and no other.
func (l *linter) jsonnet(ctx context.Context, name string) (diag.List, error) {
	p := lang.Program{FS: l.o.FS, Entry: name, Library: l.o.Library}
	if of := l.projectOf(name); of != nil && of.Project != nil {
		p.Settings = lang.Settings{Search: of.Search}.Below(of.dir)
	}
	p.Settings.Search = append(p.Settings.Search, l.o.Search...)
	found, _, err := l.o.Jsonnet.Lint(ctx, p)
	problems := diag.From(err)
	if len(problems) == 1 && slices.Contains([]string{lang.CodeTime, lang.CodeMemory, lang.CodeStack}, problems[0].Code) {
		problems[0].Code = jsonnet.CodeNotAnalysed
		return problems, nil
	}
	return found, err
}

// broken notes why a file could not be looked at.
func (l *linter) broken(name string, err error) {
	for _, d := range diag.From(err) {
		d.Code = CodeSyntax
		if !d.Pos.IsValid() {
			d.Pos.File = name
		}
		l.found = append(l.found, d)
	}
}

var extensions = []string{".cue", ".jsonnet", ".libsonnet", ".yaml", ".yml", ".json"}
