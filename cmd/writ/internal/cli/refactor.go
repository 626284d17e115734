package cli

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy/compare"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

func (a *app) refactorCmd() *cobra.Command {
	var (
		src          sourceFlags
		base, output string
	)
	cmd := &cobra.Command{
		Use:   "refactor --expect-no-change BASE [DIR]",
		Short: "Verify that a refactoring does not change the rendered documents",
		Long: `Render BASE and DIR (default: the current directory) in every environment and compare all
documents. BASE is another directory or a Git revision of DIR. If they differ, print the
first difference in each document and exit with 1.`,
		Example: `  writ refactor --expect-no-change HEAD
  writ refactor --expect-no-change ../main/config config --env prod`,
		ValidArgsFunction: completeDirs,
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if base == "" {
				return terminal.UsageError("--expect-no-change BASE is required: a directory or a git revision")
			}

			build := a.buildConfig
			if _, err := os.Stat(strings.TrimSuffix(base, "...")); err == nil { // two directories are read alike
				build = a.parseConfig
			}
			config, err := build(&src, cmd.Flags().Arg(0))
			if err != nil {
				return err
			}
			tuneGCForRendering()
			r, err := compare.CheckRefactoring(cmd.Context(), config, base)
			if err != nil {
				return err
			}
			return a.printRefactoring(r, base, output)
		},
	}
	src.register(cmd)
	a.outputFlag(cmd, &output)
	cmd.Flags().StringVar(&base, "expect-no-change", "", "the directory or git revision to compare with")
	return cmd
}

// refactored is one difference between two sources.
type refactored struct {
	Environment string `json:"environment,omitempty"`
	Object      string `json:"object"`
	// Path is where the two differ first; empty when only one has the document.
	Path   string        `json:"path,omitempty"`
	Old    any           `json:"old,omitempty"`
	New    any           `json:"new,omitempty"`
	OldPos diag.Position `json:"oldPos,omitzero"`
	NewPos diag.Position `json:"newPos,omitzero"`
}

func (a *app) printDifference(environment string, d render.Difference) {
	where := ""
	if environment != "" {
		where = environment + ": "
	}
	switch {
	case d.Path != "":
		places := d.OldPos.String()
		if d.NewPos != d.OldPos {
			places += ", now " + d.NewPos.String()
		}
		was, is := d.FormatValues()
		if strings.HasSuffix(was, "...") || strings.HasSuffix(is, "...") {
			was, is = review.ContrastValues(d.Old, d.New)
		}
		fmt.Fprintf(a.out, "%s~ %s\n    %s: %s -> %s  (%s)\n", where, d.Key, d.Path, was, is, places)
	case d.New == nil:
		fmt.Fprintf(a.out, "%s- %s  (%s)\n", where, d.Key, d.OldPos)
	default:
		fmt.Fprintf(a.out, "%s+ %s  (%s)\n", where, d.Key, d.NewPos)
	}
}

func (a *app) printRefactoring(r compare.Refactoring, base, output string) error {
	if output != "" {
		list := []refactored{}
		for _, d := range r.Differences {
			list = append(list, refactored{d.Environment, d.Key.String(), d.Path, d.Old, d.New, d.OldPos, d.NewPos})
		}
		if err := a.ui.Encode(output, map[string]any{"documents": r.Documents, "differences": list}); err != nil || len(list) == 0 {
			return err
		}
		return terminal.ExitError(exitFailed)
	}
	var changed, removed int
	for _, d := range r.Differences {
		if d.Path != "" {
			changed++
		} else if d.New == nil {
			removed++
		}
		a.printDifference(d.Environment, d.Difference)
	}
	if n := len(r.Differences); n > 0 {
		return fmt.Errorf("documents differ from %s: %d changed, %d added, %d removed", base, changed, n-changed-removed, removed)
	}
	fmt.Fprintf(a.out, "no change: %s in %s, as in %s\n", phrase.Count(r.Documents, "document"), phrase.Count(r.Environments, "environment"), base)
	return nil
}
