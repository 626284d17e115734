package cli

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/inspect"
)

func (a *app) logsCmd() *cobra.Command {
	var (
		namespace string
		o         client.LogOptions
		since     time.Duration
		tail      int64
	)
	cmd := &cobra.Command{
		Use:   "logs POD | KIND/NAME",
		Short: "Print the logs of a pod, or of all pods of a workload",
		Example: `  writ logs web-5d9f7-x2x4k
  writ logs -f deployment/web`,
		ValidArgsFunction: a.completePods,
		Args:              cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if tail >= 0 {
				o.TailLines = &tail
			}
			if since > 0 {
				o.Since = time.Now().Add(-since)
			}
			c, err := a.connect(&namespace)
			if err != nil {
				return err
			}
			defer c.Close()
			pods, err := inspect.FindPods(cmd.Context(), c, namespace, args[0])
			if err != nil {
				return err
			}
			return inspect.StreamLogs(cmd.Context(), a.ui, c, pods, o)
		},
	}
	a.namespaceFlag(cmd, &namespace)
	f := cmd.Flags()
	f.BoolVarP(&o.Follow, "follow", "f", false, "stream logs until the containers exit")
	f.BoolVarP(&o.Previous, "previous", "p", false, "print the logs of the previous container instance")
	f.BoolVar(&o.Timestamps, "timestamps", false, "prefix each line with a timestamp")
	f.StringVarP(&o.Container, "container", "c", "", "container name (default: all containers)")
	f.DurationVar(&since, "since", 0, "only lines newer than this, such as 5m")
	f.Int64Var(&tail, "tail", -1, "number of recent lines to show per container; -1 means all")
	return cmd
}
