package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/source/sourcetree"
	"github.com/writ-dev/writ/lang/diag"
)

func (a *app) fmtCmd() *cobra.Command {
	var (
		check         bool
		output, stdin string
	)
	cmd := &cobra.Command{
		Use:   "fmt [PATH...]",
		Short: "Format CUE and Jsonnet files",
		Long: `Format the CUE and Jsonnet files under each PATH (default: the current directory) in
place, as cue fmt and jsonnetfmt do, and list the files that changed. Vendored and hidden
directories are skipped.`,
		Example: `  writ fmt
  writ fmt --check .                    # list unformatted files and fail
  writ fmt --stdin app.cue < app.cue    # editor integration`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("stdin") {
				if len(args) > 0 || check || output != "" {
					return terminal.UsageError("--stdin cannot be combined with paths or other flags")
				}
				return sourcetree.FormatStream(cmd.Context(), a.ui, stdin, cmd.InOrStdin())
			}
			if len(args) == 0 {
				args = []string{"."}
			}
			changed, total := []string{}, 0
			var problems diag.List
			for _, arg := range args {
				files, err := frontend.Sources(cmp.Or(strings.TrimSuffix(arg, "..."), "."))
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
				return fmt.Errorf("not formatted: %d of %d files; run 'writ fmt'", len(changed), total)
			}
			return nil
		},
	}
	a.outputFlag(cmd, &output)
	cmd.Flags().BoolVar(&check, "check", false, "fail if any file needs formatting, without changing it")
	cmd.Flags().StringVar(&stdin, "stdin", "", "format standard input as if it were `FILE` and print the result")
	return cmd
}
