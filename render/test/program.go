package test

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// testProject is the writ.yaml that a test file is below, or what stands for one.
type testProject struct {
	*render.Project
	opened *project.Project
	dir    string
	file   bool // there is a writ.yaml
	module *module
	below  string // dir relative to the module root
}

// projectOf is the project of a directory: that of the nearest writ.yaml.
func (r *runner) projectOf(dir string) (*testProject, error) {
	home, file := render.ProjectRoot(dir)
	return r.projects.do(home, func() (*testProject, error) {
		root, ok := render.ModuleRoot(home)
		if !ok && locate.Within(r.top, home) {
			root = r.top
		}
		c := project.Config{Path: home, Mode: project.SkipPolicies, Check: r.Check, RawErrors: true,
			IgnorePins: true} // a new pin must not fail a snapshot
		if !ok {
			c.Boundary = root
		}
		opened, err := project.Open(c)
		if err != nil {
			return nil, diagnosed{r.relocate(diag.From(err), home)}
		}
		loaded := opened.File
		p := &testProject{Project: loaded, opened: opened, dir: home, file: file}
		opened.Render = func(ctx context.Context, o render.Options) (*render.Bundle, error) {
			o.FS, o.Evaluators = p.module.fs, p.module.evaluators
			return r.renderings.do(p.programKey(o), func() (*render.Bundle, error) { return frontend.Render(ctx, o) })
		}
		if r.Adjust != nil {
			if err := r.Adjust(loaded, root, home); err != nil {
				return nil, err
			}
		}
		if p.module, err = r.module(root, loaded.Limits); err != nil {
			return nil, err
		}
		p.below, err = p.module.relative(home)
		return p, err
	})
}

// diagnosed is problems that name files for people.
type diagnosed struct{ diag.List }

// offers is what the project offers to programs and tests in an environment,
// "" being none. Tests build no images: references to them are made up.
func (p *testProject) offers(environment string) map[string]string {
	offers := maps.Clone(p.Inputs)
	if offers == nil {
		offers = map[string]string{}
	}
	for _, i := range p.Images {
		offers[i.Input()] = p.PlaceImage(environment, i, p.Name+"/"+i.Name+":test")
	}
	for _, e := range p.Environments {
		if e.Name == environment {
			maps.Copy(offers, e.Inputs)
		}
	}
	return offers
}

// settings are those of a program that is no unit, in an environment, for which
// a test gives inputs.
func (p *testProject) settings(environment string, inputs map[string]string) lang.Settings {
	var e render.Environment
	for _, have := range p.Environments {
		if have.Name == environment {
			e = have
		}
	}
	return p.Settings(e, render.Unit{}, render.Select{Inputs: inputs})
}

// environment checks that the project has the environment that a test names.
func (c *testCase) environment() diag.List {
	known := c.suite.project.EnvironmentNames()
	if c.spec.env == "" || slices.Contains(known, c.spec.env) {
		return nil
	}
	hint := "use one of " + strings.Join(known, ", ")
	if len(known) == 0 {
		hint = "write environments: in " + render.ProjectFile
	}
	return c.problem("TEST002", c.spec.fields["env"].Value.Pos, hint, "the project has no environment %q", c.spec.env)
}

// targets are the programs that a test is about, relative to the project.
func (c *testCase) targets() ([]render.Target, error) {
	p := c.suite.project
	if c.spec.entry != "" {
		return c.alone(path.Join(path.Dir(c.suite.entry), c.spec.entry))
	}
	units := c.spec.units
	if len(units) == 0 {
		own, err := c.ownUnits()
		if err != nil {
			return nil, err
		}
		if own == nil {
			return c.alone(path.Dir(c.suite.entry))
		}
		units = own
	}
	if units[0] == wholeProject {
		units = nil
	}
	s := render.Select{Units: units, Inputs: c.spec.inputs}
	if c.spec.env != "" {
		s.Environments = []string{c.spec.env}
	} else if len(p.Environments) > 0 {
		return nil, c.problem("TEST002", c.pos, fmt.Sprintf("select one: env: %q", p.Environments[0].Name), "the project has environments")
	}
	targets, err := p.listTargets(s)
	return targets, locate.MapDiagnostics(err, func(d *diag.Diagnostic) { d.Pos = cmp.Or(d.Pos, c.pos) })
}

func (p *testProject) listTargets(s render.Select) ([]render.Target, error) {
	opened := *p.opened
	opened.Select = s
	return opened.ListTargets()
}

// wholeProject stands for all units.
const wholeProject = "*whole project*"

// ownUnits are the units that a test file is about by where it is: the one that
// is its directory or its program; in the project's directory, all. Nil says
// that its directory is a program of its own.
func (c *testCase) ownUnits() ([]string, error) {
	p := c.suite.project
	dir, err := filepath.Rel(p.dir, filepath.Dir(c.suite.file))
	if err != nil {
		return nil, err
	}
	dir = filepath.ToSlash(dir)
	if len(p.Units) == 0 {
		if dir == "." {
			return []string{wholeProject}, nil
		}
		return nil, nil
	}
	all, err := p.listTargets(render.Select{Environments: []string{"all"}})
	if err != nil {
		return nil, err
	}
	base := testOf(path.Base(c.suite.entry))
	var here []string
	for _, t := range all {
		if t.Entry == dir || strings.TrimSuffix(t.Entry, path.Ext(t.Entry)) == path.Join(dir, base) {
			return []string{t.Unit}, nil
		}
		if path.Dir(t.Entry) == dir && !slices.Contains(here, t.Unit) {
			here = append(here, t.Unit)
		}
	}
	switch {
	case dir == ".":
		return []string{wholeProject}, nil
	case len(here) > 1:
		return nil, c.problem("TEST002", c.pos, fmt.Sprintf("select one: unit: %q", here[0]), "the directory contains several units: %s", strings.Join(here, ", "))
	}
	return here, nil
}

// testOf is what a test file is called after: "web" for web_test.cue.
func testOf(name string) string {
	return strings.TrimSuffix(strings.TrimSuffix(name, path.Ext(name)), "_test")
}

// alone is a program that is no unit. Entry is relative to the module root.
func (c *testCase) alone(entry string) ([]render.Target, error) {
	p := c.suite.project
	if !fs.ValidPath(entry) {
		return nil, c.problem("TEST002", c.spec.fields["entry"].Value.Pos, "specify a file or directory relative to the test file", "entry %q is outside of the module root", c.spec.entry)
	}
	below, err := filepath.Rel(filepath.FromSlash(p.below), filepath.FromSlash(entry))
	if err != nil {
		return nil, err
	}
	t := render.Target{
		Entry: filepath.ToSlash(below), Namespace: p.Namespace, Environment: c.spec.env,
		Inputs: maps.Clone(c.spec.inputs), Offers: p.offers(c.spec.env),
		Settings: p.settings(c.spec.env, c.spec.inputs),
	}
	for _, e := range p.Environments {
		if e.Name == c.spec.env && e.Namespace != "" {
			t.Namespace = e.Namespace
		}
	}
	return []render.Target{t}, nil
}

// programKey identifies a target: equal ones render the same.
func (p *testProject) programKey(t render.Options) string {
	return strings.Join([]string{
		p.module.key, t.Entry, t.Namespace, lang.DigestReads(nil, t.Inputs), lang.DigestReads(nil, t.Offers), fmt.Sprint(t.Settings),
	}, "\x00")
}

// render evaluates programs and checks their documents together, once.
func (r *runner) render(ctx context.Context, p *testProject, targets []render.Target) (*render.Bundle, error) {
	var key []string
	for _, t := range targets {
		key = append(key, p.programKey(t.Options(nil, p.below, nil)))
	}
	return r.bundles.do(strings.Join(key, "\x01"), func() (*render.Bundle, error) {
		opened := *p.opened // tests run concurrently
		opened.Targets = targets
		result, err := opened.Load(ctx)
		if result == nil {
			return nil, err
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		for _, name := range result.Unchecked {
			r.unchecked[name] = true
		}
		return result.Environments[0].Bundle, err
	})
}

// unusedInputs tells of inputs of the test that none of several programs has. A
// single program refuses them itself.
func (c *testCase) unusedInputs(b *render.Bundle) diag.List {
	var problems diag.List
	for _, name := range slices.Sorted(maps.Keys(c.spec.inputs)) {
		_, used := b.Inputs[name]
		for have := range b.Inputs {
			used = used || strings.HasSuffix(have, ":"+name)
		}
		if !used {
			problems = append(problems, c.problem("TEST002", c.spec.fields["inputs"].Pos, "remove it, or declare it in a program", "no program declares the input %q", name)...)
		}
	}
	return problems
}

// rendering checks a test of documents. The problems name files for people.
func (r *runner) rendering(ctx context.Context, c *testCase) diag.List {
	p := c.suite.project
	if problems := c.environment(); problems != nil {
		return r.relocate(problems, p.module.dir)
	}
	targets, err := c.targets()
	if err != nil {
		return r.relocate(diag.From(err), p.module.dir)
	}
	if values, ok := c.spec.fields["values"]; ok {
		if err := AddChartValues(p.module.fs, p.below, targets, values.Value); err != nil {
			return r.relocate(c.problem("TEST002", values.Pos, "", "%s", err), p.module.dir)
		}
	}
	b, err := r.render(ctx, p, targets)
	var problems diag.List
	switch {
	case c.spec.fail != nil && err != nil:
		if problems = c.placed(FindSetupErrors(err, p.module.fs, p.below, targets, c.spec.inputs).Err()); len(problems) == 0 {
			problems = c.matches(diag.From(err))
		}
	case c.spec.fail != nil:
		pos := c.spec.fields["fail"].Value.Pos
		what := r.show(filepath.Join(p.dir, filepath.FromSlash(targets[0].Entry)))
		problems = c.problem("TEST006", pos, "", "%s rendered successfully, want an error matching %q", what, c.spec.fail)
	case err != nil:
		problems = c.placed(err)
	default:
		problems = append(c.unusedInputs(b), c.checkAbsences(ctx, b)...)
		for _, d := range FindUnreadValues(b, c.spec.fields["values"].Value) {
			problems = append(problems, c.problem("TEST002", d.Pos, d.Hint, "values%s: %s", d.Path, d.Message)...)
		}
		for _, e := range c.spec.expect {
			problems = append(problems, c.expect(b, e, r.newConstraintChecker(ctx, c.suite))...)
		}
		problems = append(problems, r.checkRejections(ctx, c, b)...)
		problems = append(problems, c.checkAlerts(ctx, b)...)
		noteLineEndings(problems, b.Warnings)
	}
	problems = r.relocate(problems, p.module.dir)
	if err == nil && c.spec.snapshot != "" {
		problems = append(problems, r.snapshot(c, b)...)
	}
	return problems
}

// noteLineEndings tells a failed test which files made its documents depend on CRLF.
func noteLineEndings(problems, warnings diag.List) {
	for _, w := range warnings {
		if w.Code == lang.CodeCarriageReturn && len(problems) > 0 {
			problems[0].Notes = append(problems[0].Notes, diag.Note{Pos: w.Pos, Text: "the documents depend on the CRLF line endings of this file"})
		}
	}
}
