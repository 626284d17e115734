package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/sourcetree"
	"github.com/writ-dev/writ/cmd/writ/internal/terminal"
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
		Use:   "lint [DIR|FILE]",
		Short: "Find what is likely to go wrong with sources, without evaluating them",
		Long: `Looks at the CUE, Jsonnet, YAML and JSON files below DIR (default: this directory) for
what is not wrong and likely to become so: names that nothing refers to or that hide
others, text that readers of YAML do not agree about, calls that cannot work. Vendored
and hidden directories and the templates of Helm are left out.

A comment on the line, or on one of its own above, has a finding ignored:
  mode: 0755 # writ:ignore OctalNumber as kubectl reads it
In writ.yaml, for whole files and for those that have no comments:
  lint: {ignore: [{rule: UnreadFile, files: [docs], reason: examples of the manual}]}
The reason must be given; what has nothing to ignore is a finding itself.

A project with a writ.yaml is looked at as a whole too: files that nothing reads, inputs
that no program takes, environments that do not differ. Without one, documents beside a
program that does not read them are found. The analysis of Jsonnet runs in processes of
its own, within the limits of an evaluation, and is kept in the cache.
Exit code 1 says that there are findings.`,
		Example: `  writ lint
  writ lint apps -o github
  writ lint --list`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !slices.Contains(checkFormats, output) {
				return usageError{fmt.Errorf("unknown output format %q: use %s", output, strings.Join(checkFormats, ", "))}
			}
			if list {
				return a.listRules(output)
			}
			if err := limits.apply(&settings.Limits); err != nil {
				return err
			}
			report, err := sourcetree.Lint(cmd.Context(), append(args, ".")[0], settings)
			if report == nil {
				return err
			}
			if err := errors.Join(a.showCheck(report, output), err); err != nil || !report.Failed(true) {
				return err
			}
			return terminal.ExitError(exitFailed)
		},
	}
	limits.register(cmd)
	cmd.Flags().StringArrayVarP(&settings.Search, "jpath", "J", nil, "a directory to look for Jsonnet's imports in, besides those of writ.yaml (repeatable)")
	cmd.Flags().BoolVar(&list, "list", false, "list the rules instead")
	cmd.Flags().StringVarP(&output, "output", "o", "text", "output format: "+strings.Join(checkFormats, ", "))
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(checkFormats, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

func (a *app) listRules(output string) error {
	switch output {
	case "json":
		return a.ui.Encode("json", lint.Rules())
	case "text":
		for _, r := range lint.Rules() {
			fmt.Fprintf(a.out, "%-20s%s\n", r.Code, r.Text)
		}
		return nil
	}
	return usageError{fmt.Errorf("--list goes with -o text or json, not %s", output)}
}
