package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/source/sourcetree"
	"github.com/writ-dev/writ/render/lint"
	"github.com/writ-dev/writ/render/project"
)

func (a *app) lintCmd() *cobra.Command {
	var (
		output   string
		list     bool
		settings project.Settings
		limits   limitFlags
	)
	cmd := &cobra.Command{
		Use:   "lint [DIR|DIR/...|FILE]",
		Short: "Find likely mistakes in source files by static analysis",
		Long: `Check the CUE, Jsonnet, YAML and JSON files under DIR (default: the current directory) for
likely mistakes: unused or shadowed names, ambiguous YAML, and invalid calls. Vendored
directories, hidden directories and Helm templates are skipped.

To suppress a finding, add a comment on its line or the line above:
  mode: 0755 # writ:ignore OctalNumber as kubectl reads it
For whole files, or formats without comments, use writ.yaml:
  lint: {ignore: [{rule: UnreadFile, files: [docs], reason: documentation examples}]}
A reason is required. Unused suppressions of lint rules are reported. lint.ignore also takes
the codes of the warnings of 'writ check'.

A project with a writ.yaml is also checked for unused files, unused inputs and identical
environments. Without one, manifests next to a program that does not read them are
reported. Jsonnet analysis runs in subprocesses under the evaluation limits, and is cached.
Projects that use the standard library or Dependencies are rendered, to find URLs that name a
Service without a Dependency on it.
The exit code is 1 if there are findings.`,
		Example: `  writ lint
  writ lint apps -o github
  writ lint --list`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if list {
				return a.listRules(output)
			}
			if err := limits.apply(&settings.Limits); err != nil {
				return err
			}
			report, err := sourcetree.Lint(cmd.Context(), append(args, ".")[0], settings, func(message string) {
				a.ui.Step("note", "%s", terminal.Sanitize(message))
			})
			if report == nil {
				return err
			}
			if err := errors.Join(a.showCheck(report, output, cmd.Flags().Arg(0)), err); err != nil || !report.Failed(true) {
				return err
			}
			return terminal.ExitError(exitFailed)
		},
	}
	limits.register(cmd)
	cmd.Flags().StringArrayVarP(&settings.Search, "jpath", "J", nil, "Jsonnet import path, in addition to the paths in writ.yaml (repeatable)")
	cmd.Flags().BoolVar(&list, "list", false, "list the lint rules")
	a.outputFlag(cmd, &output, reportFormats...)
	return cmd
}

func (a *app) listRules(output string) error {
	switch output {
	case "json", "yaml":
		return a.ui.Encode(output, lint.Rules())
	case "":
		for _, r := range lint.Rules() {
			fmt.Fprintf(a.out, "%-21s %s\n", r.Code, r.Text)
		}
		return nil
	}
	return terminal.Usagef("--list supports -o text, json or yaml, not %s", output)
}
