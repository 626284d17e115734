package cli

import (
	"errors"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/render/project"
)

func (a *app) applyCmd() *cobra.Command {
	var o deploy.Options
	var src sourceFlags
	var planFile, checksum string
	cmd := &cobra.Command{
		Use:   "apply DIR | apply PLAN [DIR]",
		Short: "Plan, confirm, commit as one transaction, and wait until all is ready",
		Long: `Plans DIR against the cluster, shows the plan, asks, and commits it as one transaction:
all of it or nothing. Then waits until everything is ready. Ctrl-C while waiting ends
the wait; what was committed stays.

With --target kube the cluster is any Kubernetes. It has no transactions: objects are
applied in stages, and the first that is refused ends that; 'writ apply DIR' goes on
from there. The record of the release is kept there in ConfigMaps.

PLAN is a file that 'writ plan --out' made. Exactly that is committed, or nothing, when
the cluster has moved since. It does not hold the values of Secrets: if they change, DIR
is rendered again, and must come to the same documents.`,
		Example: `  writ apply . --env prod
  writ plan . --env prod --out plan.json && writ apply plan.json --yes`,
		Args: cobra.MaximumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if planFile == "" && len(args) > 0 && deploy.IsPlanFile(args[0]) {
				planFile, args = args[0], args[1:]
			}
			if len(args) > 1 || len(args) == 0 && planFile == "" {
				return usageError{errors.New("want a directory, or a plan's file and perhaps its directory")}
			}
			var saved *apply.Plan
			if planFile != "" {
				saved, err = deploy.ReadPlan(planFile, checksum)
			} else if checksum != "" {
				err = usageError{errors.New("--checksum requires a plan file")}
			}
			var p *project.Project
			if err == nil && len(args) == 1 {
				p, err = a.openProject(&src, args[0])
			}
			if err != nil {
				return err
			}
			a.cluster.Environments = src.Environments
			change, err := a.cluster.Prepare(cmd.Context(), p, saved, o.Options)
			if err != nil {
				return err
			}
			defer change.Close()
			return change.Apply(cmd.Context(), o)
		},
	}
	src.register(cmd)
	registerPlanFlags(cmd, &o.Options)
	a.targetFlag(cmd)
	a.outputFlag(cmd, &o.Output)
	f := cmd.Flags()
	f.StringVar(&planFile, "plan", "", "commit exactly this plan, made by 'writ plan --out'")
	f.StringVar(&checksum, "checksum", "", "the checksum that the plan must have")
	registerCommitFlags(cmd, &o)
	return cmd
}

func registerCommitFlags(cmd *cobra.Command, o *deploy.Options) {
	f := cmd.Flags()
	f.Var(&optionalInt{&o.MaxDeletes}, "allow-deletes", "maximum number of objects to delete or replace; 0 means none (default: not all or most of a release)")
	f.BoolVarP(&o.Yes, "yes", "y", false, "do not ask for confirmation")
	f.BoolVar(&o.NoWait, "no-wait", false, "do not wait for readiness")
	f.DurationVar(&o.Timeout, "timeout", 5*time.Minute, "how long to wait for readiness")
}

// optionalInt is a flag that tells an explicit 0 from its absence.
type optionalInt struct{ value **int }

func (*optionalInt) Type() string { return "int" }

func (o *optionalInt) String() string {
	if *o.value == nil {
		return ""
	}
	return strconv.Itoa(**o.value)
}

func (o *optionalInt) Set(text string) error {
	n, err := strconv.Atoi(text)
	*o.value = &n
	return err
}
