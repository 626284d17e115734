package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
)

func (a *app) logsCmd() *cobra.Command {
	var (
		o     inspect.LogRequest
		since time.Duration
		tail  int64
	)
	cmd := &cobra.Command{
		Use:   "logs [NAME | KIND/NAME]",
		Short: "Print the logs of a project, a workload or a pod",
		Long: `Print the current logs of existing pods. NAME names a pod or a workload. Without it, print
the logs of all workloads of the project, including its hooks and provisioned instances, or
outside a project the logs of the namespace.

--follow continues across restarts and rollouts. For a Job, a Service or a pod, it ends when
the containers exit.

With --since, --grep or --with-dependencies, or if there are no pods, search the logs that
the nodes keep for 7 days, including deleted pods and earlier runs, merged by time. An
incomplete result is reported on stderr, and the exit code is 1. On Kubernetes, and with
--follow or --previous, only existing pods are read.

--follow and --previous apply --tail before --grep. A regular expression is much faster if
it has a case-sensitive literal part. Control characters are filtered only on a terminal.`,
		Example: `  writ logs -f
  writ logs -f web -e prod
  writ logs web-5d9f7-x2x4k
  writ logs deployment/web --since 2d --grep timeout
  writ logs deployment/web --since 1h --with-dependencies -E --grep 'status=5\d\d'`,
		ValidArgsFunction: a.completePods,
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if tail >= 0 {
				o.TailLines = &tail
			}
			if since > 0 {
				o.Since = time.Now().Add(-since)
			}
			isNamed := o.Namespace != ""
			c, home, err := a.cluster.ConnectToObjects(cmd.Context(), &o.Namespace)
			if err != nil {
				return err
			}
			defer c.Close()
			o.Target = cmd.Flags().Arg(0)
			o.FindProject = func(ctx context.Context) (inspect.Scope, error) {
				return a.cluster.FindProjectScope(ctx, c, o.Namespace, home, isNamed)
			}
			return inspect.PrintLogs(cmd.Context(), a.ui, c.Direct, o)
		},
	}
	a.namespaceFlag(cmd, &o.Namespace)
	a.targetFlag(cmd)
	f := cmd.Flags()
	f.BoolVarP(&o.Follow, "follow", "f", false, "keep printing new lines")
	f.BoolVarP(&o.Previous, "previous", "p", false, "print the logs of the previous container instance")
	f.BoolVar(&o.Timestamps, "timestamps", false, "prefix each line with a timestamp")
	f.StringVarP(&o.Container, "container", "c", "", "container name (default: all containers)")
	f.Var((*ageValue)(&since), "since", "only lines newer than this, such as 5m, 2d or 1w")
	f.StringVar(&o.Grep, "grep", "", "only lines that contain this `text`")
	f.BoolVarP(&o.Regexp, "regexp", "E", false, "read --grep as an RE2 regular expression")
	f.BoolVar(&o.WithDependencies, "with-dependencies", false, "include the workloads that it depends on, directly or not")
	f.Int64Var(&tail, "tail", -1, "number of recent lines to show per container; -1 means all")
	return cmd
}

// ageValue is a duration flag that also takes days and weeks.
type ageValue time.Duration

func (v *ageValue) Type() string { return "duration" }

func (v *ageValue) String() string {
	if *v == 0 {
		return "0" // so that the help shows no default
	}
	return time.Duration(*v).String()
}

func (v *ageValue) Set(text string) error {
	age, err := inspect.ParseAge(text)
	*v = ageValue(age)
	return err
}
