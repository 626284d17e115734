package cli

import (
	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/deploy/takeover"
)

func (a *app) takeoverCmd() *cobra.Command {
	var o takeover.Options
	cmd := &cobra.Command{
		Use:   "takeover RELEASE [DIR]",
		Short: "Move a Helm release into a project, without a restart",
		Long: `Write the chart and the values of a Helm release as a unit of the project in DIR (default:
a directory with the release's name), propose its Dependencies, and adopt its objects.
No pod restarts and no hook runs. Afterwards Helm no longer lists the release.

The chart comes from Helm's record. That lacks subcharts, so pass --chart if it has any, or to
follow its repository. Credentials among the values go to a file of their own, which is encrypted
if sops has a rule for it, and otherwise listed in .gitignore.

If the plan is refused, the files stay. Correct them, and run the command again.`,
		Example: `  writ takeover wiki -n docs
  writ takeover wiki deploy/wiki -n docs --chart oci://registry.example.com/charts`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			o.Release = args[0]
			o.Dir = args[len(args)-1]
			o.Fetch.UI = a.cluster.UI
			if o.Config, err = a.buildConfig(new(sourceFlags), o.Dir); err != nil {
				return err
			}
			return takeover.Run(cmd.Context(), a.cluster, o)
		},
	}

	f := cmd.Flags()
	f.StringVarP(&o.Namespace, "namespace", "n", "", "namespace of the Helm release (default: the context's)")
	f.StringVar(&o.Chart, "chart", "", "`source` of the chart: its repository's URL, a directory or an archive")
	a.targetFlag(cmd)
	registerCommitFlags(cmd, &o.Apply)
	return cmd
}
