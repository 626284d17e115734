package cli

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/localcluster"
)

func (a *app) upCmd() *cobra.Command {
	var o localcluster.Options
	var src sourceFlags
	var verbose bool
	cmd := &cobra.Command{
		Use:   "up [DIR]",
		Short: "Run a directory on this machine: cluster, images, plan, pods",
		Long: `Starts a one-node cluster in this process, builds the project's images, renders DIR,
shows the plan, commits it, waits until all is ready, prints the addresses to open, and
follows what happens (access that was refused, with what would declare it) until Ctrl-C.
It needs Linux, but no root and no daemon, and keeps nothing but images unless --data is given.

Other commands (writ get, logs, apply, and kubectl with the kubeconfig that is printed)
work with the running cluster.`,
		Example: `  writ up examples/guestbook
  writ up examples/shop --data ~/shop-data
  writ up manifests --observe
  writ up . --env dev`,
		ValidArgsFunction: completeDirs,
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			config, err := a.buildConfig(&src, cmd.Flags().Arg(0))
			if err != nil {
				return err
			}
			o.Logger = a.logger(verbose)
			return localcluster.Up(cmd.Context(), a.ui, config, o)
		},
	}
	src.register(cmd)
	f := cmd.Flags()
	f.StringVar(&o.Data, "data", "", "keep the cluster's state and persistent volumes in this directory (default: none is kept)")
	f.StringVar(&o.Listen, "listen", "127.0.0.1:0", "address to serve the API on (port 0: any free one)")
	f.DurationVar(&o.Timeout, "timeout", 5*time.Minute, "how long to wait until all is ready")
	f.BoolVar(&o.UntilReady, "until-ready", false, "stop and clean up as soon as all is ready, instead of following")
	f.BoolVar(&o.DeleteClaims, "delete-claims", false, "with --data: delete claims that the project no longer has, and their data")
	f.StringArrayVar(&o.AllowReplace, "allow-replace", nil, allowReplaceUsage)
	f.BoolVar(&o.Observe, "observe", false, observeUsage)
	registerNetworkFlags(f, &o.AgentOptions)
	f.BoolVarP(&verbose, "verbose", "v", false, "log what server and agent do")
	return cmd
}
