package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/test"
)

// testFlags say how to show what the tests did.
type testFlags struct {
	test.Options
	run, output, coverOut string
	coverMin              float64
	watch, verbose, empty bool
}

func (a *app) testCmd() *cobra.Command {
	var f testFlags
	var src sourceFlags
	cmd := &cobra.Command{
		Use:   "test [DIR|FILE]",
		Short: "Run configuration tests",
		Long:  testHelp,
		Example: `  writ test
  writ test shop --run replicas --cover
  writ test -o junit > tests.xml`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.parseConfig(&src, cmd.Flags().Arg(0))
			if err != nil {
				return err
			}
			f.Path, f.Check = c.Path, c.Check
			f.Evaluators = func(root string, l render.Limits) (map[render.Language]lang.Evaluator, func(), error) {
				m, err := c.OpenModule(root, l)
				if err != nil {
					return nil, nil, err
				}
				return m.Evaluators, m.Close, nil
			}
			f.Adjust = func(p *render.Project, root, dir string) error {
				_, err := c.Override(p, root, dir)
				return err
			}
			return a.test(cmd.Context(), &f)
		},
	}
	src.registerSettings(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.run, "run", "", `run only tests whose "FILE: NAME" matches this regular expression`)
	flags.IntVarP(&f.Parallel, "parallel", "p", 0, "number of parallel evaluations (default: the number of CPUs)")
	flags.BoolVar(&f.Update, "update", false, "update snapshots and remove obsolete snapshots")
	flags.BoolVarP(&f.watch, "watch", "w", false, "rerun the tests when files change")
	flags.BoolVarP(&f.verbose, "verbose", "v", false, "also list passing tests")
	flags.BoolVar(&f.empty, "allow-empty", false, "succeed if no tests are found")
	a.outputFlag(cmd, &f.output, reportFormats...)
	flags.BoolVar(&f.Cover, "cover", false, "report coverage by tests and environments")
	flags.StringVar(&f.coverOut, "cover-out", "", "write a coverage report to this .html or .txt file; implies --cover")
	flags.Float64Var(&f.coverMin, "cover-min", 0, "fail if coverage is below this percentage; implies --cover")
	return cmd
}

// check refuses flags that make no sense.
func (f *testFlags) check() (err error) {
	if f.run != "" {
		if f.Run, err = regexp.Compile(f.run); err != nil {
			return terminal.Usagef("--run: %v", err)
		}
	}
	ext := filepath.Ext(f.coverOut)
	switch {
	case f.watch && f.output != "":
		return terminal.UsageError("--watch cannot be combined with --output")
	case f.coverOut != "" && ext != ".html" && ext != ".txt":
		return terminal.Usagef("--cover-out %s: must be a .html or .txt file", f.coverOut)
	case f.coverMin < 0 || f.coverMin > 100:
		return terminal.Usagef("--cover-min %g: use a percentage", f.coverMin)
	case f.Parallel < 0:
		return terminal.Usagef("--parallel %d: use a positive number", f.Parallel)
	}
	f.Cover = f.Cover || f.coverOut != "" || f.coverMin > 0
	return nil
}

func (a *app) test(ctx context.Context, f *testFlags) error {
	if err := f.check(); err != nil {
		return err
	}
	if !f.watch {
		report, err := test.Run(ctx, f.Options)
		if err != nil {
			return err
		}
		return a.tested(report, f)
	}
	return test.Watch(ctx, f.Options, func(report *test.Report, err error) {
		if err == nil {
			err = a.tested(report, f)
		}
		if _, ok := errors.AsType[terminal.ExitError](err); err != nil && !ok {
			diag.Print(a.err, err)
		}
		fmt.Fprintln(a.err, "waiting for a change; press Ctrl-C to exit")
	})
}

// tested shows a report and tells whether all is well.
func (a *app) tested(report *test.Report, f *testFlags) error {
	report.Problems = f.checkRequirements(report)
	if err := a.showTests(report, f); err != nil {
		return err
	}

	if len(report.Problems) == 0 && report.Failed > 0 {
		return terminal.ExitError(exitFailed)
	}
	return report.Problems.Err()
}

// checkRequirements reports a run with too little coverage, or without tests.
func (f *testFlags) checkRequirements(report *test.Report) diag.List {
	d := diag.Diagnostic{Code: test.CodeInsufficient}
	switch c := report.Coverage; {
	case c != nil && c.Percent() < f.coverMin:
		d.Message = fmt.Sprintf("coverage is %.1f%%, below the minimum of %g%%", c.Percent(), f.coverMin)
	case report.Failed > 0 || report.Tests() > 0 || f.empty:
		return nil
	case f.Run != nil && len(report.Files) == 0:
		d.Message = "no test matches " + f.run
		d.Hint = `--run matches against "FILE: NAME"; list tests with 'writ test -v', or pass --allow-empty`
	default:
		d.Message = "no tests in " + f.Path
		d.Hint = "write a *_test.cue or *_test.jsonnet (see 'writ test --help'), or pass --allow-empty"
	}
	return diag.List{d}
}

func (a *app) showTests(report *test.Report, f *testFlags) error {
	if f.coverOut != "" {
		write := report.Coverage.WriteText
		if filepath.Ext(f.coverOut) == ".html" {
			write = report.Coverage.WriteHTML
		}
		if err := writeTo(f.coverOut, write); err != nil {
			return fmt.Errorf("write the coverage: %w", err)
		}
	}
	switch f.output {
	case "json", "yaml":
		return a.ui.Encode(f.output, report)
	case "junit":
		return report.WriteJUnit(a.out)
	case "sarif", "github":
		return a.showCheck(report.Findings(), f.output, "")
	}
	return report.Print(a.out, f.verbose, func(s test.Status, word string) string {
		if s == test.Failed {
			return terminal.Paint(a.ui.Color, terminal.Red, word)
		}
		return terminal.Paint(a.ui.Color, terminal.Green, word)
	})
}

func writeTo(path string, write func(io.Writer) error) error {
	var text bytes.Buffer
	if err := write(&text); err != nil {
		return err
	}
	return atomicfile.WriteOutput(path, text.Bytes(), 0o666)
}
