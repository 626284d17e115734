package cli

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/editor"
)

func (a *app) vendorCmd() *cobra.Command {
	var o editor.Options
	var output string
	var languages []string
	cmd := &cobra.Command{
		Use:   "vendor [DIR]",
		Short: "Copy the standard library to where editors, cue and jsonnet find it",
		Long: `Write the standard library, CUE types for Kubernetes' kinds and the JSON Schema of
writ.yaml into the project, and print what changed. A CUE project without a module gets one.
Nothing is downloaded. Run it again after upgrading Writ.

  cue.mod/pkg/writ.dev      the CUE library
  cue.mod/gen/k8s.writ.dev  the types, in packages such as core/v1 and apps/v1
  .writ/jsonnet             the library for Jsonnet 0.18 and later, which writ.libsonnet
                            and lib/writ.libsonnet import
  .writ/writ.schema.json    the schema

Writ itself always evaluates its built-in library, and warns if the copy differs.`,
		Example: `  writ vendor
  writ vendor shop --check`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, _ []string) error {
			for _, l := range languages {
				if l != "cue" && l != "jsonnet" {
					return terminal.Usagef("--language %s: want cue or jsonnet", l)
				}
				o.Languages = append(o.Languages, render.Language(l))
			}
			return a.vendorProject(cmp.Or(cmd.Flags().Arg(0), "."), o, output)
		},
	}
	cmd.Flags().BoolVar(&o.DryRun, "check", false, "write nothing, and fail if a file is stale or missing")
	cmd.Flags().StringSliceVarP(&languages, "language", "l", nil, "cue or jsonnet (default: the languages of the project's files)")
	a.outputFlag(cmd, &output)
	return cmd
}

func (a *app) vendorProject(dir string, o editor.Options, output string) error {
	changed, err := editor.Vendor(dir, o)
	if err != nil {
		return err
	}
	var stale diag.List
	for i, name := range changed {
		changed[i] = locate.From("")(diag.Position{File: name}).File
		if o.DryRun {
			stale = append(stale, editor.StaleDiagnostic(changed[i]))
		} else if output == "" {
			fmt.Fprintln(a.out, changed[i])
		}
	}
	if output != "" {
		if err := a.ui.Encode(output, map[string][]string{"changed": changed}); err != nil {
			return err
		}
	}
	return stale.Err()
}
