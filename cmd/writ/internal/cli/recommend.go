package cli

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/advise/recommend"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/ui"
	"github.com/writ-dev/writ/render/project"
)

func (a *app) recommendCmd() *cobra.Command {
	var (
		src     = sourceFlags{purpose: project.ToCheck}
		cluster ui.Options
		output  string
		write   bool
	)
	cmd := &cobra.Command{
		Use:   "recommend [DIR]",
		Short: "Propose requests and limits from the recorded usage",
		Long: `Propose the CPU request and the memory request and limit of each container in DIR (default:
the current directory) from the last 8 days of usage, with the evidence, the saving and the
source line. A value that stays as it is gets a reason.

--write replaces a literal only if rendering all environments again shows that no other field
changes. The cluster is never changed. If usage cannot be read, or no workload has any,
nothing is written and the exit code is 1.

A value is raised by 5% or more, and lowered by 10% or more. The reasons for leaving it are:
  fits            the change is not worth a restart
  autoscaled      a HorizontalPodAutoscaler targets this resource
  no-data         nothing is recorded
  short-history   lowering or adding takes a day of samples, and raising CPU three hours
  stale           there is no recent sample, so values are only raised
  unobserved      the record lacks the container's start, or the limit of an OOM kill
  unavailable     a query failed, or its answer had a warning

These proposals must be edited by hand:
  shared          the literal also feeds another app, field or environment
  computed        it is an expression, or from a library, a vendored file or a flag
  missing         the field is not set
  unproven        rendering with the edit fails, or gives an unexpected or invalid value

In JSON, saving is in millicores or bytes.`,
		Example: `  writ recommend --env prod
  writ recommend config --env prod --write -o markdown >description.md
  writ recommend --target kube --prometheus monitoring/prometheus-operated:9090`,
		ValidArgsFunction: completeDirs,
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Arg(0) == "-" {
				return terminal.UsageError("recommend cannot read a project from standard input; pass a directory")
			}
			config, err := a.buildConfig(&src, cmd.Flags().Arg(0))
			if err != nil {
				return err
			}
			if err := cluster.Connect(cmd.Context(), a.cluster, &config); err != nil {
				return err
			}
			defer cluster.Direct.Close()
			p, err := project.Open(config)
			if err != nil {
				return err
			}
			r := recommend.Recommender{Client: cluster.Direct, Kubernetes: cluster.Kubernetes, Prometheus: cluster.Prometheus, Now: time.Now()}
			report, err := r.Run(cmd.Context(), p, write)
			switch {
			case report == nil:
			case output == "":
				fmt.Fprint(a.out, report.FormatText())
			case output == "markdown":
				fmt.Fprint(a.out, report.FormatMarkdown())
			default:
				err = cmp.Or(err, a.ui.Encode(output, report))
			}
			return err
		},
	}
	src.registerSelection(cmd)
	a.targetFlag(cmd)
	f := cmd.Flags()
	f.BoolVar(&write, "write", false, "write the proposed values to the source files")
	f.StringVar(&cluster.Prometheus.Address, "prometheus", "", "on Kubernetes, the URL of Prometheus, or its Service as NAMESPACE/[https:]NAME:PORT[/PREFIX] (default: from writ.yaml)")
	a.outputFlag(cmd, &output, "markdown")
	return cmd
}
