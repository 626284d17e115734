package cli

import (
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
)

func (a *app) deleteCmd() *cobra.Command {
	var o deploy.Options
	var deletion copyDeletion
	var claim string
	cmd := &cobra.Command{
		Use:   "delete [RELEASE]",
		Short: "Delete a release and its objects",
		Long: `Plan the deletion of every object that RELEASE owns, ask for confirmation, apply the plan,
and wait until the objects are deleted. A Writ cluster applies it as one transaction.
Its pre-delete and post-delete hooks run before and after that.
Objects with a keep annotation are orphaned. Objects created by others are kept, as are
the namespaces that contain them. List releases with 'writ history -A'.
With --env, RELEASE defaults to that environment's.

Claims stay with their data, and the plan lists them. --claim deletes one unused claim and its data.

--copy removes a temporary copy of an environment, with its namespace and data, and --expired
all copies that are past their expiry. With --env, only that environment's copies count.
A copy in an existing namespace is found through --copy-namespace or the context's namespace.
Its removal leaves that namespace and the other objects in it.

The keep annotations are:

  writ.dev/prune: keep
  helm.sh/resource-policy: keep
  argocd.argoproj.io/sync-options: Prune=false   (or Delete; or =confirm)
  kustomize.toolkit.fluxcd.io/prune: disabled    (also as a label)
  kustomize.toolkit.fluxcd.io/reconcile: disabled`,
		Example: `  writ delete shop-dev -n shop-dev
  writ delete shop --orphan --yes    # delete the release but keep its objects
  writ delete --claim uploads -n shop
  writ delete --env staging --copy pr-12
  writ delete --expired --yes`,
		ValidArgsFunction: a.completeFirstName(api.ReleaseKind),
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 || len(args) == 1 && strings.Contains(args[0], "/") {
				return errors.New(deleteHint)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if deletion.expired || cmd.Flags().Changed("copy") {
				return a.deleteCopies(cmd, args, deletion, o)
			}
			if err := rejectFlags(cmd, "--%s needs --copy", "ignore-not-found", "copy-namespace"); err != nil {
				return err
			}

			if cmd.Flags().Changed("claim") {
				return a.deleteClaim(cmd, args, claim, o)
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
			return c.DeleteRelease(cmd.Context(), o)
		},
	}
	f := cmd.Flags()
	f.StringVar(&claim, "claim", "", "delete this unused claim and its data, instead of a release")
	registerAcceptFlag(cmd, &o.Accept)
	registerDetailsFlag(cmd, &o.Options)
	a.namespaceFlag(cmd, &o.Namespace)
	f.BoolVar(&o.Orphan, "orphan", false, "orphan the objects and delete only the release record")
	f.BoolVar(&o.SkipHooks, "no-hooks", false, "do not run pre-delete and post-delete hooks")
	f.BoolVar(&o.TrustHistory, "trust-history", false, "run the recorded hooks even if Writ cannot verify that their author had the rights to run them")
	f.BoolVarP(&o.Yes, "yes", "y", false, "do not ask for confirmation")
	f.DurationVar(&o.Timeout, "timeout", 5*time.Minute, "how long to wait for deletion, and for each hook")
	deletion.register(cmd)
	a.outputFlag(cmd, &o.Output)
	a.targetFlag(cmd)
	return cmd
}

func (a *app) deleteClaim(cmd *cobra.Command, args []string, name string, o deploy.Options) error {
	if len(args) > 0 || name == "" {
		return terminal.UsageError("pass either a release, or --claim with the name of a claim")
	}

	c, err := a.cluster.ConnectToNamespace(cmd.Context(), &o.Namespace)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.DeleteClaim(cmd.Context(), name, o)
}
