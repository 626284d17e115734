package cli

import (
	"cmp"
	"time"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/copies"
	"github.com/writ-dev/writ/render/project"
)

func (a *app) applyCmd() *cobra.Command {
	var o deploy.Options
	src := sourceFlags{purpose: project.ToDeploy}
	var planFile, checksum string
	request := copies.Request{Lifetime: copies.DefaultLifetime}
	cmd := &cobra.Command{
		Use:   "apply [DIR] | apply PLAN [DIR]",
		Short: "Apply a directory or a saved plan, and wait for readiness",
		Long: `Plan DIR (default: the current directory) against the cluster, show the plan, ask for
confirmation, and apply each stage as one transaction. Then wait for readiness. Ctrl-C stops
waiting but does not roll back.

Each risk that the plan lists needs consent by name: deleted data, a move to other storage, an
interruption, a caller that is cut off, or a mass deletion. Answer the question at a terminal,
or pass --accept. Claims that the documents no longer have are kept.

Before any change, built images are pushed to the registry in writ.yaml, or without one
uploaded to Writ's cluster.

With --target kube, apply to any Kubernetes cluster. Kubernetes has no transactions, so
objects are applied in stages and the first error stops the apply; run 'writ apply DIR'
again to resume. The release record is stored in ConfigMaps.

If DIR is a unit of a project, only that unit may change. The others stay as they are, and a
plan that would change them is refused.

With several --env flags, or --env all, the environments are applied in that order, each
to its own cluster. The first that does not become ready stops the others.

With --copy, apply a temporary copy of the environment instead. It has a namespace, a release,
Ingress hosts and provisioned instances of its own. 'writ get copies' lists copies, and
'writ delete --copy' removes one.

PLAN is a file saved by 'writ plan --out'. It is planned again, and rejected if it is stale
or the result differs. A plan contains no Secret values: if it changes any, DIR is rendered
again for the plan's environment and must produce the same documents.

An object is ready when:

  workload         its rollout is complete, and its pods are available
  Job              it is complete or suspended
  claim            it is bound, or waits for its first consumer
  LoadBalancer     it has an address
  route            a controller has accepted it, and its certificates exist
  Dependency       it is granted on the nodes, and its instance is ready
  CRD              it is established
  custom resource  its status is current, it is not Reconciling or Stalled, and it is Ready
                   (without that condition: Available, Programmed, Healthy or Accepted)

A pod without a probe must also run for $WRIT_SETTLE (default 5s; 0 turns this off). That
does not slow the rollout; minReadySeconds does.

$WRIT_NETWORK_DELAY (default 5s; 0 turns this off) is how long Kubernetes may take to enforce
a policy or to move a Service. An apply waits that long before it relies on either.`,
		Example: `  writ apply . --env prod
  writ apply . --env staging --env prod --rollback-on-failure
  writ apply . --env staging --copy pr-12 --base origin/main --expires 3d
  writ plan . --env prod --out plan.json && writ apply plan.json --yes`,
		Args: cobra.MaximumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if planFile == "" && len(args) > 0 && deploy.IsPlanFile(args[0]) {
				planFile, args = args[0], args[1:]
			}
			if len(args) == 0 && planFile == "" && !cmd.Flags().Changed("plan") {
				args = []string{""}
			}
			if len(args) > 1 || len(args) == 0 && planFile == "" {
				return terminal.UsageError("expected a directory, or a plan file and an optional directory")
			}
			if o.RollbackOnFailure && (o.NoWait || o.KeepRevisions == 1) {
				return terminal.UsageError("--rollback-on-failure cannot be used with --no-wait or --keep-revisions 1")
			}
			if checksum == "" && cmd.Flags().Changed("checksum") {
				return terminal.UsageError("--checksum is empty; pass the checksum that 'writ plan --out' printed")
			}
			isCopy, err := checkCopyFlags(cmd, request)
			if err != nil {
				return err
			}
			if isCopy && planFile != "" {
				return terminal.UsageError("a saved plan cannot be applied to a copy")
			}

			var saved *apply.Plan
			if planFile != "" {
				saved, err = deploy.ReadPlan(planFile, checksum)
			} else if checksum != "" {
				err = terminal.UsageError("--checksum requires a plan file")
			}
			if err == nil && saved != nil && cmp.Or(src.Namespace, saved.Namespace) != saved.Namespace {
				err = terminal.Usagef("the plan is for namespace %s, not %s; remove -n, or plan again with it", saved.Namespace, src.Namespace)
			}
			var p *project.Project
			if err == nil && len(args) == 1 {
				p, err = a.openProject(&src, args[0])
			}
			if err == nil && p != nil {
				err = p.DiscoverEnvironments(cmd.Context())
			}
			if err != nil {
				return err
			}
			if isCopy {
				return copies.Apply(cmd.Context(), a.cluster, p, request, o)
			}
			a.leaveClusterToPlan(o)
			if saved == nil && len(deploy.ListEnvironments(p)) > 1 {
				return a.cluster.ApplyEnvironments(cmd.Context(), p, o)
			}
			change, err := a.cluster.Prepare(cmd.Context(), p, saved, o.Options)
			if err != nil {
				return err
			}
			defer change.Close()
			return change.Apply(cmd.Context(), o)
		},
	}
	src.register(cmd)
	src.registerNamespace(cmd)
	registerPlanFlags(cmd, &o.Options)
	registerRevokeFlag(cmd, &o.Options)
	a.targetFlag(cmd)
	a.outputFlag(cmd, &o.Output)
	f := cmd.Flags()
	f.StringVar(&planFile, "plan", "", "apply this plan file, saved by 'writ plan --out'")
	f.StringVar(&checksum, "checksum", "", "expected checksum of the plan")
	f.BoolVar(&o.RollbackOnFailure, "rollback-on-failure", false, "restore the previous revision of an environment that does not become ready")
	registerCommitFlags(cmd, &o)
	registerCopyFlags(cmd, &request)
	f.Var((*ageValue)(&request.Lifetime), "expires", "how long the copy lasts after this apply, such as 12h or 3d; 0 means for ever")
	f.Lookup("expires").DefValue = "7d"
	f.BoolVar(&request.CreateShared, "create-shared", false, createSharedUsage)
	return cmd
}

func registerCommitFlags(cmd *cobra.Command, o *deploy.Options) {
	f := cmd.Flags()
	registerAcceptFlag(cmd, &o.Accept)
	f.BoolVarP(&o.Yes, "yes", "y", false, "do not ask for confirmation; this accepts no risk")
	f.BoolVar(&o.NoWait, "no-wait", false, "do not wait for readiness")
	f.DurationVar(&o.Timeout, "timeout", 5*time.Minute, "how long to wait for readiness, and for each hook")
}

func registerAcceptFlag(cmd *cobra.Command, names *[]string) {
	cmd.Flags().StringArrayVar(names, "accept", nil, "accept the risk with this `name`, as the plan prints it (repeatable)")
}
