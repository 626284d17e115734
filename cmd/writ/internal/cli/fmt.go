package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/sourcetree"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

func (a *app) fmtCmd() *cobra.Command {
	var (
		check         bool
		output, stdin string
	)
	cmd := &cobra.Command{
		Use:   "fmt [PATH...]",
		Short: "Bring CUE and Jsonnet files into standard form",
		Long: `Rewrites the CUE and Jsonnet files below each PATH (default: this directory) in the
standard form of their language, those of cue fmt and jsonnetfmt, and prints the names
of those that changed. Vendored and hidden directories are left alone.`,
		Example: `  writ fmt
  writ fmt --check .     fail, and name the files, if any is not in standard form
  writ fmt --stdin app.cue < app.cue    for editors`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("stdin") {
				if len(args) > 0 || check || output != "" {
					return usageError{errors.New("--stdin goes without paths and other flags")}
				}
				return sourcetree.FormatStream(cmd.Context(), a.ui, stdin, cmd.InOrStdin())
			}
			if len(args) == 0 {
				args = []string{"."}
			}
			changed, total := []string{}, 0
			var problems diag.List
			for _, arg := range args {
				files, err := render.Sources(arg)
				if err != nil {
					return err
				}
				total += len(files)
				for _, file := range files {
					differs, err := sourcetree.FormatFile(cmd.Context(), file, !check)
					if errors.Is(err, context.Canceled) {
						return err
					}
					problems = append(problems, diag.From(err)...)
					if differs {
						changed = append(changed, file)
						if output == "" {
							fmt.Fprintln(a.out, file)
						}
					}
				}
			}
			if err := problems.Err(); err != nil {
				return err
			}
			if output != "" {
				if err := a.ui.Encode(output, map[string]any{"files": changed}); err != nil {
					return err
				}
			}
			if check && len(changed) > 0 {
				return fmt.Errorf("not in standard form: %d of %d files; run 'writ fmt'", len(changed), total)
			}
			return nil
		},
	}
	a.outputFlag(cmd, &output)
	cmd.Flags().BoolVar(&check, "check", false, "change nothing; fail if a file would change")
	cmd.Flags().StringVar(&stdin, "stdin", "", "print the standard form of what standard input has, as if it were this `FILE`")
	return cmd
}
