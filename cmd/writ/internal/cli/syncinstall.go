package cli

import (
	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy/gitops"
	"github.com/writ-dev/writ/render/project"
)

func (a *app) syncInstallCmd() *cobra.Command {
	var i gitops.Installation
	var o deploy.Options
	var dryRun, noController bool
	cmd := &cobra.Command{
		Use:   "install",
		Short: "Install or upgrade the sync controller on Kubernetes",
		Long: `Apply the Source CRD, its admission policy, RBAC roles and the sync controller to
Kubernetes 1.30 or later, as the release writ-sync. Writ's own cluster has sync built in.

'make dist' builds the controller's image. Push it to a registry and pass it with --image.

The image has git, ssh, gpg, helm and sops. The last two come from
conda-forge, or from the directory $IMAGE_TOOLS, and need nodes that permit Landlock. Each
pod is limited to 2 GiB. The Service writ-sync serves /healthz, /readyz, /metrics and
/hooks/ on port 80.

--monitoring adds these alerts, which leave out suspended Sources:

  WritSyncNoLeader          critical  no replica has led for 5 minutes
  WritSyncReplicaDown       warning   a replica's scrapes have failed for 15 minutes
  WritSourceFailing         warning   a Source has failed to sync for 5 minutes
  WritSourceNotReady        warning   a Source has been unready for an hour for another reason
  WritSourceAwaitsApproval  info      a plan has waited for an hour`,
		Example: `  writ sync install --image registry.example.com/writ:v1
  writ sync install --image registry.example.com/writ:v1 --dry-run > writ-sync.yaml
  writ sync install --no-controller`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if noController == (i.Image != "") {
				return terminal.UsageError("pass either --image or --no-controller")
			}
			if !dryRun {
				return i.Apply(cmd.Context(), a.cluster, o)
			}
			r, err := i.Load(cmd.Context())
			if err != nil {
				return err
			}
			return a.printManifests(r, o.Output)
		},
	}
	f := cmd.Flags()
	f.StringVarP(&i.Namespace, "namespace", "n", "writ-system", "namespace of the controller")
	f.StringVar(&i.Image, "image", "", "image of the controller")
	f.Uint16Var(&i.Replicas, "replicas", 2, "number of controller replicas, of which one leads")
	f.StringArrayVar(&i.ServerAliases, "server-alias", nil, "URL by which environments in writ.yaml pin this cluster (repeatable; default: the kubeconfig's, except with --dry-run)")
	f.StringVar(&i.Monitoring.Mode, "monitoring", gitops.MonitoringAuto, "add a PodMonitor and alerts for the controller: on, off, or auto (if the cluster has the Prometheus Operator)")
	f.StringToStringVar(&i.Monitoring.Labels, "prometheus-label", nil, "`NAME=VALUE` by which Prometheus selects them; implies --monitoring on (repeatable; default: what the cluster's Prometheus selects)")
	f.BoolVar(&noController, "no-controller", false, "install only what 'writ sync run --once' needs")
	f.BoolVar(&dryRun, "dry-run", false, "print the manifests without contacting a cluster")
	registerRestrictionFlags(f, &i.Restrictions)
	registerPlanFlags(cmd, &o.Options)
	registerCommitFlags(cmd, &o)
	a.outputFlag(cmd, &o.Output)
	return cmd
}

// printManifests prints the one environment of an add-on, as YAML or JSON.
func (a *app) printManifests(r *project.Result, format string) error {
	encode := r.Environments[0].YAML
	if format == "json" {
		encode = r.Environments[0].JSON
	}

	_, err := a.out.Write(encode())
	return err
}
