package cli

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/view/members"
	"github.com/writ-dev/writ/cmd/writ/internal/view/status"
)

func (a *app) statusCmd() *cobra.Command {
	var namespace, output string
	var strict bool
	cmd := &cobra.Command{
		Use: "status", Short: "Show whether the cluster is healthy",
		Long: `List the servers, then each problem with its cause and remedy: of servers, nodes, tunnels,
disks, certificates, clocks, workloads, volumes and backups, and each critical alert. What
could not be checked is listed too. The last line says whether the cluster is healthy.

Without a leader or a quorum, the command still prints the servers and exits with code 1.
Other problems change the exit code only with --strict.

On Kubernetes, check the server, the nodes, the releases and their workloads, the sync
controller and the observer.

On both, list the claims that nothing mounts. AccessKept says that a failed rollout keeps
removed access open.

On Writ's cluster, each other check is also an alert. Those with a * are critical:
  servers       NoQuorum*, ServerUnreachable*, ServerLagging, ServerDiskLow,
                ServerDiskFull*, MixedVersions, TwoVoters
  nodes         NodeNotReady, AgentUnreachable, NoNodes, NodeCordoned, AgentOutdated,
                NodePressure, NodeDiskLow, RuntimeDown*, TunnelDown*, PortUnreachable*
  certificates  CertificateExpiring, CertificateExpired*, CertificateInvalid*,
                CertificateNotIssued
  clocks        ClockSkew
  workloads     CrashLoop, ImagePull, ContainerError, WorkloadUnavailable, PodPending,
                RolloutStuck, CanaryHeld, DependencyNotReady, IngressServiceMissing,
                IngressErrors*, IngressUnprotected*, IngressPasswordsInvalid,
                IngressRouteIgnored, JobBlocked, JobFailed, WorkflowFailed,
                ScheduleOverdue, HeldAfterRestore
  volumes       VolumeMoveFailed, VolumeMoving, VolumeStaleCopies, VolumeNodeMissing*,
                VolumeDataMissing*, VolumeDataUnexpected
  backups       BackupFailed*, BackupOverdue*, BackupOld, NoBackup, VolumesNotBackedUp,
                BackupPauseLong
  alerts        CheckUnknown

The full report needs cluster-admin in all namespaces. In JSON, see healthy, unchecked and
problems, each with area, code, subject, cause and remedy. An area lists at most 20
problems, and omittedProblems counts the rest.`,
		Example: "  writ status\n  writ status --strict -o json", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.cluster.Connect()
			if err != nil {
				return err
			}
			defer c.Close()

			report, err := status.Check(cmd.Context(), c.Direct, namespace, cmp.Or(c.Home, c.Namespace))
			if err != nil {
				return err
			}
			if output != "" {
				return cmp.Or(a.ui.Encode(output, report), report.Check(strict))
			}
			return cmp.Or(report.Print(a.out), report.Check(strict))
		},
	}
	a.targetFlag(cmd)
	cmd.Flags().StringVarP(&namespace, "namespace", "n", "", "on Kubernetes, check the releases and workloads of this namespace (default: all, or the context's if you may not read all)")
	cmd.Flags().BoolVar(&strict, "strict", false, "exit with code 1 if there is a problem, or something could not be checked")
	a.outputFlag(cmd, &output)
	return cmd
}

func (a *app) serverRemoveCmd() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use: "remove ID|ADDRESS", Aliases: []string{"rm", "delete"}, Short: "Remove a server from the cluster",
		Long: `Remove a running or lost server; 'writ status' lists them. A leader hands over first, and
a running server exits once it is removed. A removal that would lose the quorum is refused.
Delete the server's data directory afterwards: it contains the cluster's keys.`,
		Example: "  writ server remove 10.0.0.3:6443", Args: cobra.ExactArgs(1),
		RunE: a.withClient(func(ctx context.Context, c *client.Client, args []string) error {
			m, err := members.Remove(ctx, c, args[0])
			if err != nil {
				return err
			}
			if output != "" {
				return a.ui.Encode(output, map[string]string{"id": m.ID, "address": m.Address})
			}
			_, err = fmt.Fprintf(a.out, "server %s (%s) removed\n", m.ID, m.Address)
			return err
		}),
	}
	a.outputFlag(cmd, &output)
	return cmd
}
