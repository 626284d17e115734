package cli

import (
	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/deploy/runner"
	"github.com/writ-dev/writ/internal/shellword"
)

func (a *app) runCmd() *cobra.Command {
	var o runner.Options
	cmd := &cobra.Command{
		Use: "run WORKFLOW", Short: "Run a workflow, and print its progress and logs",
		Long: `Start a run of an applied workflow, or attach to the active one. The exit code is 0 only if
every step succeeds. With -o, the run is printed when it ends, and logs go to stderr.

Ctrl-C does not stop the run. On Kubernetes, unless sync applies the workflow, this
command starts the steps, so the remaining steps wait until it is run again.

A retry keeps the run's parameters, uses the steps that are applied now, and restarts the
timeout. A successful step runs again if a step before it does.`,
		Example: "  writ run nightly --param DAY=2026-01-31\n  writ run nightly --retry", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, _, err := a.cluster.ConnectToObjects(cmd.Context(), &o.Namespace)
			if err != nil {
				return err
			}
			defer c.Close()
			if err := c.DetectTarget(cmd.Context()); err != nil {
				return err
			}
			o.Name, o.Kubernetes = args[0], c.IsKubernetes()
			o.Command = "writ run " + o.Name
			for _, name := range []string{"namespace", "target", "context", "kubeconfig"} {
				if f := cmd.Flag(name); f.Changed {
					o.Command += " --" + name + " " + shellword.Quote(f.Value.String())
				}
			}
			for _, name := range a.cluster.Environments {
				o.Command += " --env " + shellword.Quote(name)
			}
			return runner.Run(cmd.Context(), a.ui, c.Direct, o)
		},
	}
	cmd.Flags().StringArrayVar(&o.Params, "param", nil, "set a declared parameter, as `KEY=VALUE`; repeatable")
	cmd.Flags().BoolVar(&o.Retry, "retry", false, "resume the latest run, which failed: steps that succeeded are kept")
	cmd.Flags().BoolVar(&o.Resume, "resume", false, "continue the run that a restore holds, from its state in the backup")
	cmd.Flags().BoolVar(&o.Abandon, "abandon", false, "fail the run that a restore holds")
	a.namespaceFlag(cmd, &o.Namespace)
	a.targetFlag(cmd)
	a.outputFlag(cmd, &o.Output)
	return cmd
}
