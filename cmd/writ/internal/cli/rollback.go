package cli

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
)

func (a *app) rollbackCmd() *cobra.Command {
	var (
		o   deploy.Options
		out string
	)
	cmd := &cobra.Command{
		Use:   "rollback [RELEASE [REVISION]]",
		Short: "Roll back a release to an earlier revision",
		Long: `Plan a rollback to REVISION, ask for confirmation, and apply it as 'writ apply' does.
The default is the revision before the last apply, or the newest earlier revision if that
revision has failed. The rollback creates a new revision. History contains no Secret
values, so they are left unchanged. Deleted Secrets are skipped and listed in the plan.
Its interruptions need no consent, but its other risks do.
RELEASE defaults to the release of --env, or of a project without environments.`,
		Example: `  writ rollback shop
  writ rollback -e prod 41
  writ rollback shop 41 -n shop --out plan.json`,
		ValidArgsFunction: a.completeFirstName(api.ReleaseKind),
		Args:              cobra.MaximumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if only := a.cluster.FindOnlyRelease(); only != "" && len(args) == 0 {
				args = []string{only}
			}
			if args, err = a.prependRelease(args, 2); err != nil {
				return err
			}

			var revision int64
			if len(args) == 2 {
				if revision, err = parseRevision(args[1]); err != nil {
					return err
				}
			}
			if o.Release, err = a.cluster.ResolveRelease(args); err != nil {
				return err
			}
			a.leaveClusterToPlan(o)
			c, err := a.cluster.ConnectToRelease(cmd.Context(), &o.Namespace, o.Release)
			if err != nil {
				return err
			}
			defer c.Close()
			change, err := c.PlanRollback(cmd.Context(), revision, o)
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
	f := cmd.Flags()
	f.StringVar(&out, "out", "", "save the plan to this file without applying it")
	f.BoolVar(&o.TrustHistory, "trust-history", false, "restore the revision even if Writ cannot verify that its author had the rights for these changes")
	registerCommitFlags(cmd, &o)
	return cmd
}

// prependRelease adds the selected environment's release to arguments that start with a
// revision, unless there are maxArgs already.
func (a *app) prependRelease(args []string, maxArgs int) ([]string, error) {
	startsWithNumber := len(args) > 0 && strings.Trim(args[0], "0123456789") == ""
	if !startsWithNumber || len(args) == maxArgs || len(a.cluster.Environments) == 0 {
		return args, nil
	}

	release, err := a.cluster.ResolveRelease(nil)
	return append([]string{release}, args...), err
}

func parseRevision(text string) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 1 {
		return 0, terminal.Usagef("revision %q: expected a number from 'writ history'", text)
	}
	return n, nil
}
