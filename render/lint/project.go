package lint

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/unread"
)

// The rules about a project as a whole.
var (
	unreadFile      = lang.Rule{Code: "UnreadFile", Text: "a file that no unit, test or policy reads; if writ.yaml lists no programs, a file next to a program that does not read it"}
	unusedInput     = lang.Rule{Code: "UnusedInput", Text: "an input or image in writ.yaml that no program uses"}
	sameEnvironment = lang.Rule{Code: "SameEnvironment", Text: "an environment in writ.yaml that is identical to another"}
	brokenProgram   = lang.Rule{Code: "BrokenProgram", Text: "a program that fails to load, which disables the project-wide rules"}
)

func projectRules() []lang.Rule {
	return []lang.Rule{unreadFile, unusedInput, sameEnvironment, brokenProgram, undeclaredDependency}
}

// project is one that has a project file. Project is nil when that is broken.
type project struct {
	*render.Project
	dir     string
	targets []render.Target
	// unknown says that the rules about it as a whole were not looked at.
	unknown bool
	// subject is nil unless all programs could be outlined.
	subject *unread.Project
}

// file is the name of the project file.
func (p *project) file() string { return path.Join(p.dir, render.ProjectFile) }

// relative is the name of a file of the project, relative to it.
func (p *project) relative(file string) string {
	if p.dir == "." {
		return file
	}
	return strings.TrimPrefix(file, p.dir+"/")
}

// findProjects reads the project files among the files, and the nearest one
// above them.
func (l *linter) findProjects() {
	dirs := map[string]bool{}
	for _, name := range l.names {
		if path.Base(name) == render.ProjectFile {
			dirs[path.Dir(name)] = true
		}
	}
	for d := l.o.Name; ; d = path.Dir(d) {
		if info, err := fs.Stat(l.o.FS, path.Join(d, render.ProjectFile)); err == nil && info.Mode().IsRegular() {
			dirs[d] = true
			break
		}
		if d == "." {
			break
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(dirs)) {
		l.projects = append(l.projects, l.readProject(dir))
	}
	slices.SortStableFunc(l.projects, func(a, b *project) int { return len(b.dir) - len(a.dir) })
}

func (l *linter) readProject(dir string) *project {
	p := &project{dir: dir}
	data, ok := l.files[p.file()]
	if !ok {
		var err error
		if data, err = lang.ReadSource(l.o.FS, p.file()); err != nil {
			l.broken(p.file(), err)
			return p
		}
	}
	parsed, err := render.ParseProject(data)
	l.broken(p.file(), below(err, dir))
	if err == nil {
		p.Project = parsed
	}
	return p
}

// below moves the positions of an error from a project to the module.
func below(err error, dir string) error {
	list := slices.Clone(diag.From(err))
	for i := range list {
		if list[i].Pos.IsValid() {
			list[i].Pos.File = path.Join(dir, list[i].Pos.File)
		}
	}
	return list.Err()
}

// projectOf is the innermost project that a file belongs to, or nil.
func (l *linter) projectOf(file string) *project {
	for _, p := range l.projects {
		if p.dir == "." || strings.HasPrefix(file, p.dir+"/") {
			return p
		}
	}
	return nil
}

// project looks at a project as a whole, and reports what concerns the files of
// this run.
func (l *linter) project(ctx context.Context, p *project) error {
	if p.Project == nil {
		return nil
	}
	if l.hasOnlySettings(p) {
		p.unknown = true
		return nil
	}
	dir, err := fs.Sub(l.o.FS, p.dir)
	if err != nil {
		return err
	}
	targets, err := p.Targets(dir, render.Select{Environments: []string{"all"}})
	if err != nil {
		l.broken(p.file(), below(err, p.dir))
		return nil
	}
	p.targets = targets
	v := &survey{linter: l, project: p, outlines: map[string]lang.Outline{}, read: map[string]bool{p.file(): true}}
	if err := v.outline(ctx); err != nil {
		return err
	}
	if v.unloaded != nil { // what it would read is not known
		p.unknown = true
		l.found = append(l.found, *v.unloaded)
		return nil
	}
	p.subject = v.describeProject()
	v.unreadFiles()
	v.unusedInputs()
	v.sameEnvironments()
	return nil
}

// hasOnlySettings reports whether a project file describes no program and has none beside
// it, as at the top of a Flux repository.
func (l *linter) hasOnlySettings(p *project) bool {
	if path.Clean(p.Entry) != "." || len(p.Units)+len(p.Environments)+len(p.Inputs) > 0 {
		return false
	}
	if _, err := render.Detect(l.o.FS, p.dir); err == nil {
		return false
	}
	return !slices.ContainsFunc(l.names, func(name string) bool { return path.Dir(name) == p.dir && name != p.file() })
}

// survey is a look at a project as a whole.
type survey struct {
	*linter
	*project
	outlines map[string]lang.Outline // by key
	outliner frontend.Outliner
	read     map[string]bool
	// unloaded is about the first program that cannot be loaded.
	unloaded *diag.Diagnostic
}

// key tells apart what may have outlines of their own.
func key(t render.Target) string {
	var k strings.Builder
	k.WriteString(t.Entry + "\x00" + strings.Join(slices.Concat(t.Settings.Helm.Values, t.Settings.ListPatchFiles()), "\x00"))
	for _, name := range t.Settings.Code { // expressions may import files
		k.WriteString("\x00" + name + "=" + t.Inputs[name] + t.Offers[name])
	}
	return k.String()
}

func (v *survey) outline(ctx context.Context) error {
	for _, t := range v.targets {
		k := key(t)
		if _, done := v.outlines[k]; done {
			continue
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		v.outlines[k] = v.reads(t.Options(v.o.FS, v.dir, nil))
	}
	settings := lang.Settings{Search: v.Search, Modules: v.Modules}.Below(v.dir)
	for _, name := range v.names {
		if lang.IsTest(name) && v.projectOf(name) == v.project {
			v.reads(render.Options{FS: v.o.FS, Entry: name, Settings: settings})
		}
	}
	for _, name := range v.Policies {
		if name = path.Join(v.dir, name); path.Ext(name) == ".cue" {
			v.reads(render.Options{FS: v.o.FS, Entry: name, Settings: settings})
		}
	}
	return nil
}

// reads outlines a program, and notes its files.
func (v *survey) reads(o render.Options) lang.Outline {
	o.Settings.Search = slices.Concat(o.Settings.Search, v.o.Search)
	outline, err := v.outliner.Outline(o)
	if why := diag.From(err); v.unloaded == nil && len(why) > 0 {
		v.unloaded = &diag.Diagnostic{
			Code: brokenProgram.Code, Pos: diag.Position{File: o.Entry},
			Message: fmt.Sprintf("cannot be loaded, so the rules %s, %s and %s are skipped", unreadFile.Code, unusedInput.Code, sameEnvironment.Code),
			Notes:   []diag.Note{{Pos: why[0].Pos, Text: why[0].Message}}, Hint: why[0].Hint,
		}
	}
	for _, f := range outline.Files {
		v.read[f] = true
	}
	return outline
}

func (v *survey) report(rule lang.Rule, pos diag.Position, message, hint string, notes ...diag.Note) {
	v.addInScope(diag.List{{Code: rule.Code, Pos: pos, Message: message, Hint: hint, Notes: notes}})
}

// at is a position in the project file, from the module root.
func (v *survey) at(p diag.Position) diag.Position {
	p.File = v.file()
	return p
}

// notSources are files that other tools read from a project's directory.
var notSources = []string{"jsonnetfile.json", "jsonnetfile.lock.json", "spec.json"}

func (v *survey) describeProject() *unread.Project {
	p := &unread.Project{FS: v.o.FS, Dir: v.dir, File: v.Project, Targets: v.targets, Exclude: v.o.Exclude}
	p.Settings = lang.Settings{Search: v.Search, Modules: v.Modules}.Below(v.dir)
	p.Settings.Search = append(p.Settings.Search, v.o.Search...)
	for _, name := range v.Policies {
		p.Policies = append(p.Policies, path.Join(v.dir, name))
	}
	return p
}

// findUnreadSources applies the rule of writ check to the CUE and Jsonnet files of a project.
func (l *linter) findUnreadSources(ctx context.Context, p *project) {
	if p.subject == nil {
		return
	}

	p.subject.Extent = unread.DetermineExtent(p.Project, l.hasOwnProgram(ctx, p))
	l.addInScope(p.subject.FindSources())
}

// hasOwnProgram reports whether a project without units has CUE or Jsonnet in its directory
// that yields documents.
func (l *linter) hasOwnProgram(ctx context.Context, p *project) bool {
	language, _ := render.Detect(l.o.FS, p.dir)
	if len(p.Units) > 0 || l.o.Evaluators == nil || (language != render.CUE && language != render.Jsonnet) {
		return false
	}

	return l.rendered[p.file()] || slices.ContainsFunc(p.targets, func(t render.Target) bool {
		b, err := frontend.Render(ctx, l.prepareTarget(p, t))
		return err == nil && len(b.Documents) > 0
	})
}

// addInScope adds the findings that are about the files or directories of this run.
func (l *linter) addInScope(findings diag.List) {
	for _, d := range findings {
		_, isFile := l.files[d.Pos.File]
		if isFile || slices.ContainsFunc(l.names, func(name string) bool { return lang.IsWithin(d.Pos.File, name) }) {
			l.found = append(l.found, d)
		}
	}
}

// unreadFiles reports the YAML and JSON files that nothing reads, manifests or not.
func (v *survey) unreadFiles() {
	unnamed := len(v.Units) == 0 && v.Entry == "." // directories below may be programs as well
	for _, name := range v.names {
		base := path.Base(name)
		switch {
		case unnamed && path.Dir(name) != v.dir:
		case v.read[name] || v.projectOf(name) != v.project || slices.Contains(notSources, base):
		case unread.IsCode(name): // see findUnreadSources
		case v.under(name, v.Policies) || v.under(name, v.Schemas) || render.IsWritten(v.o.FS, name):
		default:
			v.reportUnread(name)
		}
	}
}

// reportUnread leaves the values of charts to the rule of writ check.
func (v *survey) reportUnread(name string) {
	if warnings := unread.FindSpareValues(v.o.FS, name, v.EnvironmentNames()); len(warnings) > 0 {
		v.addInScope(warnings)
		return
	}
	v.report(unreadFile, diag.Position{File: name}, "no unit, test or policy of the project reads it", "remove it, or list it in "+render.ProjectFile+" under units, policies, schemas or lint.ignore")
}

// under reports whether a file is one of those that are named relative to the
// project, or below one.
func (v *survey) under(file string, names []string) bool {
	file = v.relative(file)
	return slices.ContainsFunc(names, func(n string) bool { return n == "." || file == n || strings.HasPrefix(file, n+"/") })
}

func (v *survey) unusedInputs() {
	classify := func(t render.Target, name string) unread.InputUse {
		return unread.ClassifyInput(v.outlines[key(t)], name)
	}
	v.addInScope(v.subject.FindInputs(classify))

	for _, i := range v.Images {
		if !slices.ContainsFunc(v.targets, func(t render.Target) bool { return classify(t, i.Input()) != unread.Undeclared }) {
			v.report(unusedInput, v.at(i.Pos), fmt.Sprintf("image %s is built, but no program uses the input %s", i.Name, i.Input()), "remove it, or declare the input in a program")
		}
	}
}

// hasSameDestination reports whether two environments agree on their cluster, and on how
// documents and images are prepared for it.
func hasSameDestination(a, b render.Environment) bool {
	listNames := func(e render.Environment) []string {
		return []string{e.Target, e.Context, e.Server, e.KubeVersion, e.Registry, e.Platform}
	}
	if !slices.Equal(listNames(a), listNames(b)) || !reflect.DeepEqual(a.Kubernetes, b.Kubernetes) {
		return false
	}

	return slices.EqualFunc(a.Providers, b.Providers, func(p, q render.Provider) bool {
		return p.Name == q.Name && reflect.DeepEqual(p.Target, q.Target) && reflect.DeepEqual(p.Binding, q.Binding)
	})
}

// sameEnvironments finds environments of one destination in which every program is given the same.
func (v *survey) sameEnvironments() {
	given := func(e string) (out []string) {
		for _, t := range v.targets {
			if t.Environment != e {
				continue
			}
			inputs := maps.Clone(t.Offers)
			maps.Copy(inputs, t.Inputs)
			o := v.outlines[key(t)]
			maps.DeleteFunc(inputs, func(name, _ string) bool {
				_, takes := slices.BinarySearch(o.Inputs, name)
				return !takes && !o.Any
			})

			patches, _ := json.Marshal(t.Settings.Patches) // they consist of strings and numbers
			out = append(out, fmt.Sprintf("%q %q %q %q %s", key(t), t.Namespace, inputs, t.Settings.Helm.Values, patches))
		}
		return out
	}
	for j, e := range v.Environments {
		for _, other := range v.Environments[:j] {
			if hasSameDestination(e, other) && slices.Equal(given(e.Name), given(other.Name)) {
				v.report(sameEnvironment, v.at(e.Pos), fmt.Sprintf("environment %s has the same settings as %s", e.Name, other.Name),
					"remove one, or give them different inputs or namespaces", diag.Note{Pos: v.at(other.Pos), Text: "the other definition"})
				break
			}
		}
	}
}
