package cli

import (
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
)

func (a *app) rollbackCmd() *cobra.Command {
	var (
		o   deploy.Options
		out string
	)
	cmd := &cobra.Command{
		Use:   "rollback RELEASE [REVISION]",
		Short: "Bring an earlier revision of a release back, as a plan",
		Long: `Plans the documents of REVISION (default: the one before the present), shows the plan,
asks, and commits it as one transaction, as 'writ apply' does; what was brought back is a
new revision. A release does not keep the values of Secrets: those stay as they are now,
and a Secret that is gone is skipped and named in the plan.`,
		Example: `  writ rollback shop
  writ rollback shop 41 -n shop --out plan.json`,
		ValidArgsFunction: a.completeFirstName(api.ReleaseKind),
		Args:              cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			var revision int64
			if len(args) == 2 {
				var err error
				if revision, err = parseRevision(args[1]); err != nil {
					return err
				}
			}
			c, err := a.cluster.ConnectToRelease(cmd.Context(), &o.Namespace, args[0])
			if err != nil {
				return err
			}
			defer c.Close()
			o.Release = args[0]
			change, err := c.PlanRollback(cmd.Context(), revision, o.Options)
			if err != nil {
				return err
			}
			if out != "" {
				change.Plan.Print(a.out, a.ui.Color)
				return deploy.WritePlan(a.ui, out, change.Plan)
			}
			return change.Apply(cmd.Context(), o)
		},
	}
	a.outputFlag(cmd, &o.Output)
	a.namespaceFlag(cmd, &o.Namespace)
	registerPlanFlags(cmd, &o.Options)
	a.targetFlag(cmd)
	a.envFlag(cmd)
	f := cmd.Flags()
	f.StringVar(&out, "out", "", "write the plan to this file, and apply nothing")
	registerCommitFlags(cmd, &o)
	return cmd
}

func parseRevision(text string) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 1 {
		return 0, usageError{fmt.Errorf("revision %q: want a number as 'writ history' shows it", text)}
	}
	return n, nil
}
