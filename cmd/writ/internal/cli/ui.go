package cli

import (
	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/base/gctuning"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/ui"
	"github.com/writ-dev/writ/render/project"
)

func (a *app) uiCmd() *cobra.Command {
	var (
		src    = sourceFlags{purpose: project.ToCheck, needsAllUnits: true}
		o      ui.Options
		listen string
		all    bool
	)
	cmd := &cobra.Command{
		Use:   "ui [DIR]",
		Short: "Serve a read-only web page of workloads, alerts, charts and logs",
		Long: `Serve a read-only web page on loopback, and print its URL. The page reads the cluster with
your credentials, so keep the URL to yourself.

The project in DIR (default: the one that the current directory is in) selects the
cluster, and supplies the source line of each setting.

Settings are marked where the cluster has another value, except for images that are built
when applied. Status messages need the right to get pods/proxy, and are read from up to 20
pods. A list has at most 250 rows, a chart 8 series, and a log line 4 KiB.`,
		Example: `  writ ui
  writ ui examples/shop -n shop
  writ ui --target kube --prometheus monitoring/prometheus-operated:9090`,
		ValidArgsFunction: completeDirs,
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Arg(0) == "-" {
				return terminal.UsageError("the page cannot read a project from standard input; pass a directory")
			}
			if all {
				o.Namespace = ""
			}
			gctuning.Stay()
			var config *project.Config
			if _, isInProject := project.FindEnclosing(""); isInProject || len(args)+len(src.Environments) > 0 {
				c, err := a.buildConfig(&src, cmd.Flags().Arg(0))
				if err != nil {
					return err
				}
				config = &c
			}
			if err := o.Connect(cmd.Context(), a.cluster, config); err != nil {
				return err
			}
			defer o.Direct.Close()
			url, stop, err := ui.Start(cmd.Context(), listen, o)
			if err != nil {
				return err
			}
			defer stop()
			a.ui.Step("ui", "%s", url)
			<-cmd.Context().Done()
			return nil
		},
	}
	src.registerSelection(cmd)
	a.targetFlag(cmd)
	f := cmd.Flags()
	f.StringVar(&listen, "listen", ui.DefaultAddress, "loopback address to serve on; port 0 picks a free port")
	f.StringVarP(&o.Namespace, "namespace", "n", "", "show this namespace and its neighbors (default: all that you can read)")
	f.StringVar(&o.Prometheus.Address, "prometheus", "", "on Kubernetes, the URL of Prometheus, or its Service as NAMESPACE/[https:]NAME:PORT[/PREFIX] (default: from writ.yaml)")
	allNamespacesFlag(cmd, &all)
	a.completeNamespace(cmd)
	return cmd
}
