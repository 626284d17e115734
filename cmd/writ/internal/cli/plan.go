package cli

import (
	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/copies"
	"github.com/writ-dev/writ/render/project"
)

func (a *app) planCmd() *cobra.Command {
	var (
		src      = sourceFlags{purpose: project.ToDeploy}
		options  apply.Options
		output   string
		out      string
		exitCode bool
		request  copies.Request
	)
	cmd := &cobra.Command{
		Use:   "plan [DIR]",
		Short: "Show what applying a directory would change",
		Long: `Render DIR (default: the current directory), compare it with the live cluster, and show the
changes. This is a dry run: the cluster is not modified, and built images are neither pushed
nor uploaded.

--out saves the plan and prints its checksum. 'writ apply FILE' applies exactly that plan,
or fails if it is stale. 'writ apply FILE --checksum SUM' also verifies the checksum.

With several environments, plan continues after an error. Plan and apply report a status
for each, which -o json lists under "environments":

  planned, not-planned          the plan has changes, or failed
  unchanged                     there was nothing to apply
  applied                       it is applied and ready
  unhealthy                     it is applied but not ready, or a post-apply hook failed
  not-applied                   the plan, a pre-apply hook or a canary failed
  partly-applied                the apply stopped after some changes
  unknown                       the connection was lost during the commit
  rolled-back, rollback-failed  the result of --rollback-on-failure
  skipped                       an earlier environment failed

In JSON, the entries of opened and closed have namespace, consumer and target, and where they
apply backend, port, protocol and indirect, which means that no declaration came or went.`,
		Example: `  writ plan . --env prod
  writ plan . --env all      # every environment, each against its own cluster
  writ plan . --env prod --out plan.json
  writ plan . --env staging --copy pr-12
  writ plan . --exit-code    # exit with 3 if there are changes or drift`,
		ValidArgsFunction: completeDirs,
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, _ []string) error {
			isCopy, err := checkCopyFlags(cmd, request)
			if err != nil {
				return err
			}

			source, err := a.openProject(&src, cmd.Flags().Arg(0))
			if err == nil {
				err = source.DiscoverEnvironments(cmd.Context())
			}
			if err != nil {
				return err
			}
			if !isCopy && len(deploy.ListEnvironments(source)) > 1 {
				if out != "" {
					return terminal.UsageError("--out saves the plan of one environment: select one with --env")
				}
				changes, err := a.cluster.ForReading().PlanEnvironments(cmd.Context(), source, deploy.Options{Options: options, Output: output})
				if err == nil && exitCode && changes {
					return terminal.ExitError(exitChanges)
				}
				return err
			}

			var change *deploy.Change
			if isCopy {
				change, err = copies.Plan(cmd.Context(), a.cluster.ForReading(), source, request, options)
			} else {
				change, err = a.cluster.ForReading().Prepare(cmd.Context(), source, nil, options)
			}
			if err != nil {
				return err
			}
			defer change.Close()
			p := change.Plan
			if out != "" {
				if err := deploy.WritePlan(a.ui, out, p); err != nil {
					return err
				}
			}
			if output != "" {
				err = a.ui.Encode(output, p)
			} else {
				p.Print(a.out, a.ui.Color)
			}
			if err == nil && exitCode && p.Asks() {
				return terminal.ExitError(exitChanges)
			}
			return err
		},
	}
	src.register(cmd)
	src.registerNamespace(cmd)
	registerPlanFlags(cmd, &options)
	registerRevokeFlag(cmd, &options)
	registerCopyFlags(cmd, &request)
	a.targetFlag(cmd)
	a.outputFlag(cmd, &output)
	cmd.Flags().StringVar(&out, "out", "", "also write the plan to this file")
	cmd.Flags().BoolVar(&exitCode, "exit-code", false, "exit with 3 when there are changes")
	return cmd
}

func registerPlanFlags(cmd *cobra.Command, o *apply.Options) {
	f := cmd.Flags()
	f.BoolVar(&o.Adopt, "adopt", false, "adopt existing objects and their fields from kubectl, Helm or another release")
	f.StringArrayVar(&o.ForceFields, "force-field", nil, "force ownership of a conflicting field, such as .spec.replicas, or all (repeatable)")
	f.BoolVar(&o.SkipCanaries, "skip-canaries", false, "replace pods without running their canaries")
	f.IntVar(&o.KeepRevisions, "keep-revisions", 10, "number of revisions to keep in the history")
	f.BoolVar(&o.Orphan, "orphan", false, "orphan objects removed from the configuration instead of pruning them")
	f.BoolVar(&o.Defaulted, "drift", false, "also show defaulted fields of live objects")
	registerDetailsFlag(cmd, o)
}

func registerDetailsFlag(cmd *cobra.Command, o *apply.Options) {
	cmd.Flags().BoolVar(&o.Details, "details", false, "also show what Writ generates, all pods that start or stop, and every step that writes")
}

func registerRevokeFlag(cmd *cobra.Command, o *apply.Options) {
	cmd.Flags().BoolVar(&o.RevokeNow, "revoke-now", false, "end the access of a removed Dependency at once, even for old pods that are still being replaced")
}
