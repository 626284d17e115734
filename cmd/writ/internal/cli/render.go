package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/host"
	"github.com/writ-dev/writ/cmd/writ/internal/sourcetree"
	"github.com/writ-dev/writ/render/project"
)

func (a *app) renderCmd() *cobra.Command {
	var (
		src         sourceFlags
		output, out string
		origins     string
	)
	cmd := &cobra.Command{
		Use:   "render [DIR]",
		Short: "Evaluate and check a directory, and print its documents",
		Long: `Evaluates DIR (default: this directory; CUE, Jsonnet, YAML or JSON), checks every
document as Kubernetes would ("writ check" tells what Writ's own cluster refuses), and
prints the documents: as a YAML stream, as one List with -o json, or one a line in
canonical form with -o jsonl. With several environments, or --env all, a line says which
one it is of: {"document": ..., "environment": "prod"}. With --out every document becomes
a file of its own; files that an earlier run wrote there and that are no longer rendered
are removed. --provenance writes beside them where every field was written, for "writ why
--provenance DIR", which needs no source; --provenance=chains also how each got its value,
which takes longer.`,
		Example: `  writ render .
  writ render . --env prod -o json
  writ render . --env all -o jsonl | jq -r '[.environment, .document.kind] | @tsv'
  writ render . --env prod --out rendered --provenance
  writ render . --env all --out rendered    one directory for each environment
  helm template chart | writ render -       what standard input has`,
		ValidArgsFunction: completeDirs,
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !slices.Contains([]string{"", "yaml", "json", "jsonl"}, output) {
				return usageError{fmt.Errorf("-o %s: want yaml, json or jsonl", output)}
			}
			if out != "" && output != "" && output != "yaml" {
				return usageError{errors.New("--out writes YAML; it goes without -o")}
			}
			if origins != "" && out == "" {
				return usageError{errors.New("--provenance is written beside the documents: give --out")}
			}
			if origins != "" && origins != sourcetree.ProvenanceFields && origins != sourcetree.ProvenanceChains {
				return usageError{fmt.Errorf("--provenance=%s: want %s or %s", origins, sourcetree.ProvenanceFields, sourcetree.ProvenanceChains)}
			}
			src.ClassifyInputs = origins == sourcetree.ProvenanceChains
			p, err := a.openProject(&src, cmd.Flags().Arg(0))
			if err != nil {
				return err
			}
			if err := host.BuildImages(cmd.Context(), a.ui, p); err != nil {
				return err
			}
			if out == "" {
				return a.printDocuments(cmd.Context(), p, output)
			}
			result, err := p.Load(cmd.Context())
			if err != nil {
				return err
			}
			return sourcetree.WriteRendered(cmd.Context(), a.ui, result, out, origins)
		},
	}
	src.register(cmd)
	cmd.Flags().StringVarP(&output, "output", "o", "", "output format: yaml, json or jsonl (default yaml)")
	cmd.Flags().BoolVar(&src.Prove, "prove", false, "evaluate everything a second time in other surroundings, and compare")
	cmd.Flags().StringVar(&out, "out", "", "write each document to a file below this directory")
	cmd.Flags().StringVar(&origins, "provenance", "", "write beside the documents where each field was written, or, with =chains, how each got its value")
	cmd.Flags().Lookup("provenance").NoOptDefVal = sourcetree.ProvenanceFields
	_ = cmd.RegisterFlagCompletionFunc("provenance", cobra.FixedCompletions([]string{sourcetree.ProvenanceFields, sourcetree.ProvenanceChains}, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// encodeRendered is the text of one environment, or lines that name theirs.
func encodeRendered(all []project.Environment, output string, named bool) []byte {
	if named {
		var text []byte
		for _, r := range all {
			text = r.AppendLinesOf(text, r.Spec.Name)
		}
		return text
	}
	encode := all[0].YAML
	switch output {
	case "json":
		encode = all[0].JSON
	case "jsonl":
		encode = all[0].JSONLines
	}
	return encode()
}

func (a *app) printDocuments(ctx context.Context, p *project.Project, output string) error {
	selected, _ := p.File.Selected(p.Environments) // Encode reports the error
	named := output == "jsonl" && (len(selected) > 1 || slices.Contains(p.Environments, "all"))
	tooMany := usageError{errors.New("cannot print several environments as one stream; add --out DIR, or -o jsonl")}
	if len(selected) > 1 && !named && len(p.Units) == 0 {
		return tooMany
	}
	text, err := p.Encode(ctx, output, func(r *project.Result) ([]byte, error) {
		if len(r.Environments) > 1 && !named {
			return nil, tooMany
		}
		return encodeRendered(r.Environments, output, named), nil
	})
	if err == nil {
		_, err = a.out.Write(text)
	}
	return err
}
