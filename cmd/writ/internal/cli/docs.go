package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/sourcetree"
	"github.com/writ-dev/writ/render/docs"
)

func (a *app) docsCmd() *cobra.Command {
	var (
		output, out string
		check       bool
	)
	cmd := &cobra.Command{
		Use:   "docs [DIR|FILE|std]",
		Short: "Make documentation of sources: definitions, functions, inputs and their comments",
		Long: `Tells what the CUE packages and Jsonnet files below DIR (default: this directory) say
of themselves, as Markdown: the definitions of packages with their fields, types,
defaults and values, the functions of libraries with their parameters, the inputs of
programs, and the comments before all of these. Nothing is evaluated. 'std' is the
library that comes with writ.

--out writes one file, when it ends in .md, and otherwise a directory with a file for
each package and a list of them. Only files that writ docs made are replaced or removed.
With --check nothing is written; exit code 1 says that something is not up to date.`,
		Example: `  writ docs std
  writ docs lib --out docs
  writ docs lib --out docs --check`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case output != "markdown" && output != "json":
				return usageError{fmt.Errorf("unknown output format %q: use markdown or json", output)}
			case check && out == "":
				return usageError{errors.New("--check needs --out: what to look at")}
			case out != "" && output == "json":
				return usageError{errors.New("--out writes Markdown; for JSON use standard output")}
			}
			name := append(args, ".")[0]
			pages, err := sourcetree.ExtractDocs(cmd.Context(), name)
			if err != nil {
				return err
			}
			switch {
			case check:
				return sourcetree.CheckDocs(pages, name, out)
			case out != "":
				total, changed, err := docs.Write(pages, out)
				if err != nil {
					return err
				}
				a.ui.Step("documented", "%s: %d files, %d changed", out, total, changed)
				return nil
			case output == "json":
				return a.ui.Encode("json", pages)
			}
			_, err = a.out.Write(docs.Markdown(pages))
			return err
		},
	}
	cmd.Flags().StringVar(&out, "out", "", "write to this .md file, or to this directory")
	cmd.Flags().BoolVar(&check, "check", false, "only tell whether what --out names is up to date")
	cmd.Flags().StringVarP(&output, "output", "o", "markdown", "output format: markdown or json")
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions([]string{"markdown", "json"}, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}
