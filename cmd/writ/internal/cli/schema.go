package cli

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/source/fetch"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/editor"
	"github.com/writ-dev/writ/render/project"
)

func (a *app) schemaCmd() *cobra.Command {
	var output, out string
	var fromCluster bool
	cmd := &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON Schema of writ.yaml, or save a cluster's CRDs",
		Long: `Print the JSON Schema of writ.yaml.

With --from-cluster, save the cluster's CRDs instead, so that custom resources can be
checked offline. Commit the directory. Writ finds ` + project.SavedCRDsDir + ` by itself; pass another
directory to --crd, or list it under schemas in writ.yaml.

Running it again removes only files that it wrote, so you can then add your own. A kind's
schema is the first of: a CRD rendered with the document, one from --crd or schemas, one
in another unit or chart, a saved one, a JSON Schema, and the built-in ones for Flux and
Argo CD.`,
		Example: "  writ schema\n  writ schema --from-cluster --context prod",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case fromCluster && output != "":
				return terminal.UsageError("--from-cluster writes files and cannot be combined with -o; use --out DIR")
			case fromCluster:
				if dir, isInProject := project.FindEnclosing(""); isInProject && cmd.Flags().Changed("env") && !cmd.Flags().Changed("out") {
					out = filepath.Join(locate.From(dir)(diag.Position{File: "."}).File, project.SavedCRDsDir)
				}
				return a.saveCRDs(cmd.Context(), cmp.Or(out, project.SavedCRDsDir))
			case slices.ContainsFunc([]string{"out", "context", "env", "target"}, cmd.Flags().Changed):
				return terminal.UsageError("--out, --context, --env and --target require --from-cluster")
			}
			return a.ui.Encode(cmp.Or(output, "json"), editor.ProjectSchema())
		},
	}
	a.outputFlag(cmd, &output)
	cmd.Flag("output").Usage = "output format: json (default) or yaml"
	a.targetFlag(cmd)
	cmd.Flag("target").Usage = "where to look without a kubeconfig: kube for ~/.kube/config (default), or writ for the running local cluster"
	flags := cmd.Flags()
	flags.BoolVar(&fromCluster, "from-cluster", false, "save the cluster's CRDs")
	flags.StringVar(&out, "out", project.SavedCRDsDir, "directory for the CRDs; with --env, the default is in the project's directory")
	return cmd
}

func (a *app) saveCRDs(ctx context.Context, dir string) error {
	a.cluster.DefaultTarget = check.Kubernetes
	c, err := a.cluster.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	w, err := fetch.SaveCRDs(ctx, c.Direct, dir)
	if err != nil {
		return err
	}
	a.ui.Step("saved", "the CRDs of %s in %s: %d files, %d changed, %d removed", c.Direct.URL(), dir, w.Files, w.Changed, w.Removed)
	return nil
}
