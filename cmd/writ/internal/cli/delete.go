package cli

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
)

func (a *app) deleteCmd() *cobra.Command {
	var o deploy.Options
	cmd := &cobra.Command{
		Use:   "delete RELEASE",
		Short: "Remove a release and everything that it applied",
		Long: `Plans the removal of every object that RELEASE applied and still has, shows the plan,
asks, commits it as one transaction, and waits until all of it is gone. What others
made is left alone, and so is a namespace that it is in. 'writ get releases -A' lists
the releases.`,
		Example: `  writ delete shop-dev -n shop-dev
  writ delete shop --orphan --yes    forget the release, keep its objects`,
		ValidArgsFunction: a.completeFirstName(api.ReleaseKind),
		Args:              cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Release = args[0]
			c, err := a.cluster.ConnectToRelease(cmd.Context(), &o.Namespace, o.Release)
			if err != nil {
				return err
			}
			defer c.Close()
			return c.DeleteRelease(cmd.Context(), o)
		},
	}
	f := cmd.Flags()
	a.namespaceFlag(cmd, &o.Namespace)
	f.BoolVar(&o.Orphan, "orphan", false, "let go of the objects, and remove only the record")
	f.BoolVarP(&o.Yes, "yes", "y", false, "do not ask")
	f.DurationVar(&o.Timeout, "timeout", 5*time.Minute, "how long to wait until all is gone")
	a.targetFlag(cmd)
	a.envFlag(cmd)
	return cmd
}
