package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cmd/writ/internal/base/destination"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy/compare"
	"github.com/writ-dev/writ/cmd/writ/internal/source/fetch"
	"github.com/writ-dev/writ/cmd/writ/internal/source/sourcetree"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/lint"
	"github.com/writ-dev/writ/render/project"
	"github.com/writ-dev/writ/render/test"
)

// reportFormats are the formats for CI systems.
var reportFormats = []string{"sarif", "junit", "github"}

// checkFlags say what to check and how to show it.
type checkFlags struct {
	src             sourceFlags
	fetch           fetchFlags
	target, output  string
	base            string
	strict, changed bool
}

func (a *app) checkCmd() *cobra.Command {
	var f checkFlags
	cmd := &cobra.Command{
		Use:   "check [PATH...]",
		Short: "Validate a project without a cluster",
		Long: `Render each PATH (default: the current directory) and validate every document against its
Kubernetes or CRD schema, the validation rules of its kind, and policies. Also report
invalid dependencies, dangling references and, unless the target is kube, anything that
a Writ cluster would reject. For kube, report the dependencies that cannot be compiled.

DIR/... checks every program and manifest under DIR. Each nested writ.yaml is a project of
its own, and a base is checked through its overlays. With several paths or --changed, a file
stands for the project or program that reads it, which is checked once. All results form
one report.

What Flux Kustomizations, HelmReleases and Argo CD Applications name is built as their
controllers would build it, and the target of such a repository defaults to kube. The whole
repository is built whichever PATH is given, and PATH only filters the report.

With --base, every rule also runs on the commit at which HEAD has branched off that revision,
and only new findings are reported. New warnings then fail too, unless they only name what
Writ cannot check. A program that the change touches and that cannot be built always fails.

All environments are checked unless --env is set. Images are not built. Documents of
unknown kinds are counted as unchecked, and manifests that nothing reads are warnings.
The exit code is 1 if there is an error or, with --strict, a warning or an unchecked
document.`,
		Example: `  writ check .
  writ check . --env prod
  writ check ./...
  writ check ./... --base origin/main --fetch
  writ check . --strict --crd crds -o sarif > check.sarif
  writ check manifests --target kube --policy ../policies/base.yaml
  writ check apps/web apps/api --kube-version 1.34
  git diff --name-only -z main | xargs -0 writ check --changed
  kustomize build overlays/prod | writ check -`,
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs),
		Args:              cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.check(); err != nil {
				return err
			}
			c, o, err := a.configureCheck(&f)
			if err != nil {
				return err
			}

			report, err := a.runCheck(cmd.Context(), &f, c, o, args)
			if err != nil {
				return err
			}
			report.Strict = f.strict
			if err := a.showCheck(report, f.output, cmd.Flags().Arg(0)); err != nil || !report.Failed(f.strict) {
				return err
			}
			return terminal.ExitError(exitFailed)
		},
	}
	f.src.register(cmd)
	f.src.registerFollow(cmd)
	f.fetch.register(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.target, "target", "", "cluster type to validate for: writ or kube (default: the environment's target, or writ)")
	flags.StringVar(&f.src.KubeVersion, "kube-version", "", "Kubernetes version that must serve every API, such as 1.34; makes kube the default target")
	flags.StringVar(&f.base, "base", "", "Git revision to compare with: fail only on the errors and warnings that it does not have")
	flags.BoolVar(&f.changed, "changed", false, "treat the paths as changed files: check what reads them, and skip unrelated files")
	flags.StringArrayVar(&f.src.CRDs, "crd", nil, "file or directory containing CRDs, or a directory of JSON Schemas (repeatable)")
	flags.StringArrayVar(&f.src.Policies, "policy", nil, "policy file, in addition to the policies in writ.yaml (repeatable)")
	flags.BoolVar(&f.strict, "strict", false, "also fail on warnings and unchecked documents")
	a.outputFlag(cmd, &f.output, reportFormats...)
	_ = cmd.RegisterFlagCompletionFunc("target", cobra.FixedCompletions([]string{"writ", "kube"}, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

func (a *app) runCheck(ctx context.Context, f *checkFlags, c project.Config, o project.ReportOptions, paths []string) (_ *check.Report, err error) {
	if f.base != "" && f.changed {
		return nil, terminal.UsageError("--base finds the changed files itself; remove --changed")
	}

	// Several paths are resolved one by one.
	o.ResolveUnits = len(paths) > 1 || f.changed
	if !o.ResolveUnits {
		f.src.purpose = project.ToCheck
		f.src.Discover = true
		if c, err = a.buildConfig(&f.src, cmp.Or(paths...)); err != nil {
			return nil, err
		}
		paths = nil
	}
	if whole, isWidened := project.Widen(c, paths...); isWidened && !f.changed {
		c = whole
		paths = nil
	}

	tuneGCForRendering()
	f.fetch.AcceptsBumps = true
	o.Once = f.output == ""
	if f.base != "" {
		return a.checkChange(ctx, f, c, o, paths)
	}

	err = a.fetchMissing(ctx, &f.fetch, c, paths, f.changed)
	unfetched, isFinding := errors.AsType[diag.List](err)
	if err != nil && !isFinding {
		return nil, err
	}

	o.Paths = paths
	o.Changed = f.changed
	report, err := project.ReportPaths(ctx, c, o)
	if err != nil {
		return nil, err
	}
	fetch.ReportFailures(report, unfetched, len(c.Only) > 0)
	return report, nil
}

// checkChange implements --base.
func (a *app) checkChange(ctx context.Context, f *checkFlags, c project.Config, o project.ReportOptions, paths []string) (*check.Report, error) {
	if len(paths) > 0 || c.Path == "-" {
		return nil, terminal.UsageError("--base needs one path in a Git repository; for several projects, pass ./...")
	}

	downloads, err := f.fetch.parse(a.ui)
	if err != nil {
		return nil, err
	}
	return compare.CheckSources(ctx, c, compare.Sources{Base: f.base, Target: f.target, Check: &o, Fetch: downloads})
}

// configureCheck returns what check and lsp have in common.
func (a *app) configureCheck(f *checkFlags) (project.Config, project.ReportOptions, error) {
	f.src.DefaultToAll, f.src.ImageSuffix = true, compare.CheckImageSuffix
	f.src.RenderFor = check.Target(f.target)
	c, err := a.parseConfig(&f.src, "")
	return c, f.newReportOptions(), err
}

func (f *checkFlags) newReportOptions() project.ReportOptions {
	return project.ReportOptions{
		TargetOf: f.chooseTarget, InferTarget: f.target == "",
		Compile: func(b *render.Bundle, release string) diag.List { return apply.Precompile(b, release).Errors },
	}
}

func (f *checkFlags) check() error {
	if err := validateTarget(f.target); err != nil {
		return err
	}
	if err := check.ValidateKubeVersion(f.src.KubeVersion); err != nil {
		return terminal.Usagef("--kube-version: %v", err)
	}
	return nil
}

func validateTarget(flag string) error {
	if t := check.Target(flag); t != "" && t != check.Writ && t != check.Kubernetes {
		return terminal.Usagef("unknown target %q: use writ or kube", flag)
	}
	return nil
}

func (f *checkFlags) chooseTarget(e render.Environment) (check.Target, error) {
	if f.src.KubeVersion != "" && f.target == "" && e.Target == "" {
		return check.Kubernetes, nil
	}
	return destination.Target(f.target, e)
}

// showCheck prints the report on a path.
func (a *app) showCheck(r *check.Report, format, path string) error {
	workspace := os.Getenv("GITHUB_WORKSPACE")
	switch format {
	case "json":
		return r.WriteJSON(a.out)
	case "yaml":
		var text bytes.Buffer
		if err := r.WriteJSON(&text); err != nil {
			return err
		}
		return a.ui.Encode(format, json.RawMessage(text.Bytes()))
	case "sarif":
		r.Relocate(locate.RelativeTo(workspace))
		source := func(file string) ([]byte, error) {
			if data, err := os.ReadFile(filepath.Join(workspace, file)); err == nil {
				return data, nil
			}
			return os.ReadFile(file) // it is not in the workspace
		}
		subject := locate.RelativeTo(workspace)(diag.Position{File: sourcetree.FindMainFile(path)})
		return r.WriteSARIF(a.out, check.SARIFOptions{Version: host.Version(), Source: source, Describe: describe, DefaultFile: subject.File})
	case "junit":
		return r.WriteJUnit(a.out)
	case "github":
		r.Relocate(locate.RelativeTo(workspace))
		return r.WriteGitHub(a.out)
	}
	return r.WriteText(a.out, func(s check.Severity, word string) string {
		if s == check.Error {
			return terminal.Paint(a.ui.Color, terminal.Red, word)
		}
		return terminal.Paint(a.ui.Color, terminal.Yellow, word)
	})
}

// describe is what a code of a finding means, in one line, or "".
func describe(code string) string { return cmp.Or(lint.Describe(code), test.Describe(code)) }
