package debug

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
	"github.com/writ-dev/writ/render/test"
)

// launch is the arguments of a launch request.
type launch struct {
	// Program is a project, a program or a file of tests.
	Program string
	// Environment and Unit select one program of a project.
	Environment, Unit string
	Inputs            map[string]string
	// Test is the name of one test in Program.
	Test                 string
	StopOnEntry, NoDebug bool

	config project.Config
	// project is open unless Program is a file of tests.
	project *project.Project
	target  render.Target
}

func parseLaunch(arguments json.RawMessage, c project.Config) (*launch, error) {
	l := &launch{}
	err := json.Unmarshal(arguments, l)
	if mistyped, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return nil, fmt.Errorf("invalid launch configuration: %s has a %s in place of a %s", strings.ToLower(mistyped.Field), mistyped.Value, mistyped.Type.Kind())
	} else if err != nil {
		return nil, fmt.Errorf("invalid launch configuration: %w", err)
	}
	program, err := filepath.Abs(cmp.Or(l.Program, c.Path))
	if err == nil {
		_, err = os.Stat(program)
	}
	if err != nil {
		return nil, err
	}
	l.Program, c.Path, l.config = program, program, c
	isTest := strings.HasSuffix(program, "_test.jsonnet")
	switch {
	case isTest && (l.Environment != "" || l.Unit != "" || len(l.Inputs) > 0):
		return nil, errors.New("a test names its own environment, unit and inputs: remove them from the launch configuration")
	case isTest:
		return l, nil
	case l.Test != "":
		return nil, errors.New("with test, program must be a *_test.jsonnet file")
	}
	if err := l.selectTarget(); err != nil {
		var text bytes.Buffer
		diag.Print(&text, err)
		return nil, errors.New(strings.TrimSpace(strings.TrimPrefix(text.String(), "error: ")))
	}
	return l, nil
}

// selectTarget finds the one program to debug. A file below a project file stands for the
// unit that it is the entry of, so that it gets the environment's inputs.
func (l *launch) selectTarget() (err error) {
	c := l.config
	c.Path, c.DefaultToAll = l.Program, true
	if home, ok := render.ProjectRoot(l.Program); ok {
		c.Path = home
	}
	if l.Environment != "" {
		c.Environments = []string{l.Environment}
	}
	if l.Unit != "" {
		c.Units = []string{l.Unit}
	}
	c.Inputs = map[string]string{}
	maps.Copy(c.Inputs, l.config.Inputs)
	maps.Copy(c.Inputs, l.Inputs)
	if l.project, err = project.Open(c); err != nil {
		return err
	}
	targets, err := l.project.ListTargets()
	if err != nil {
		return err
	}
	if c.Path != l.Program {
		targets = slices.DeleteFunc(targets, func(t render.Target) bool {
			entry := filepath.Join(l.project.Dir, t.Entry)
			return entry != l.Program && filepath.Join(entry, render.JsonnetMain) != l.Program
		})
	}
	if len(targets) == 0 {
		return fmt.Errorf("%s is not a unit of the project in %s: set program to that directory, and select a unit that uses the file", l.Program, l.project.Dir)
	}
	if len(targets) > 1 {
		return fmt.Errorf("there are several programs, such as %s and %s: set environment or unit", targets[0], targets[1])
	}
	l.target = targets[0]
	language, err := render.Detect(os.DirFS(l.project.Dir), path.Clean(l.target.Entry))
	if err == nil && language != render.Jsonnet {
		return fmt.Errorf("%s is %s, which has no order to step through: run 'writ debug' in a terminal", l.target, language)
	}
	return err
}

// run evaluates the program or the tests, prints the outcome, and returns the exit code.
func (l *launch) run(ctx context.Context, control *controller, print func(category, text string)) int {
	// The debugger is in this process. The result comes from workers, within their limits.
	openEvaluators := func(root string, limits render.Limits) (map[render.Language]lang.Evaluator, func(), error) {
		m, err := l.config.OpenModule(root, limits)
		if err != nil {
			return nil, nil, err
		}
		if !l.NoDebug {
			m.Evaluators[render.Jsonnet] = &jsonnet.Debugging{
				Debugger: &moduleDebugger{control, root, map[string]string{}}, Test: l.Test, Stack: limits.Stack, Next: m.Evaluators[render.Jsonnet],
				Trace: func(t lang.Trace) { print("console", fmt.Sprintf("%s: %s\n", t.Pos, t.Text)) },
			}
		}
		return m.Evaluators, m.Close, nil
	}
	var out bytes.Buffer
	var err error
	if l.project == nil {
		err = l.runTests(ctx, openEvaluators, &out)
	} else {
		err = l.renderProgram(ctx, openEvaluators, &out)
	}
	if out.Len() > 0 {
		print("stdout", out.String())
	}
	if err == nil || ctx.Err() != nil { // the client has disconnected
		return 0
	}
	out.Reset()
	diag.Print(&out, err)
	print("stderr", out.String())
	return 1
}

type evaluatorOpener = func(root string, limits render.Limits) (map[render.Language]lang.Evaluator, func(), error)

func (l *launch) renderProgram(ctx context.Context, open evaluatorOpener, out *bytes.Buffer) error {
	p := l.project
	evaluators, stop, err := open(p.Root, p.File.Limits)
	if err != nil {
		return err
	}
	defer stop()
	p.Targets, p.OpenCache, p.Mode = []render.Target{l.target}, nil, project.SkipPolicies
	p.Render = func(ctx context.Context, o render.Options) (*render.Bundle, error) {
		o.Evaluators = maps.Clone(evaluators)
		if d, ok := evaluators[render.Jsonnet].(*jsonnet.Debugging); ok && o.Probe { // its inputs are made up
			o.Evaluators[render.Jsonnet] = d.Next
		}
		return frontend.Render(ctx, o)
	}
	result, err := p.Load(ctx)
	if result != nil && len(result.Environments) > 0 {
		out.Write(result.Environments[0].YAML())
	}
	return err
}

func (l *launch) runTests(ctx context.Context, open evaluatorOpener, out *bytes.Buffer) error {
	o := test.Options{Path: l.Program, Parallel: 1, Check: l.config.Check, Evaluators: open}
	o.Adjust = func(p *render.Project, root, dir string) error {
		_, err := l.config.Override(p, root, dir)
		return err
	}
	if l.Test != "" {
		o.Run = regexp.MustCompile(regexp.QuoteMeta(filepath.Base(l.Program)+": "+l.Test) + "$")
	}
	report, err := test.Run(ctx, o)
	if err != nil {
		return err
	}
	if err := report.Print(out, true, func(_ test.Status, word string) string { return word }); err != nil {
		return err
	}
	switch {
	case report.Failed > 0:
		return errors.New(phrase.Count(report.Failed, "test") + " failed")
	case report.Tests() == 0:
		return fmt.Errorf("%s has no test %q", filepath.Base(l.Program), l.Test)
	}
	return nil
}
