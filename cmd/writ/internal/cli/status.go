package cli

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/members"
)

func (a *app) statusCmd() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use: "status", Short: "Show the cluster's servers and whether they have a quorum",
		Long: `Show each server's role, revision, lag in revisions, version, certificate expiry and
encryption key, as seen by the first server that answers. Without a leader or a quorum,
the command still prints the table and exits with code 1.`,
		Example: "  writ status\n  writ status -o json", Args: cobra.NoArgs,
		RunE: a.withClient(func(ctx context.Context, c *client.Client, _ []string) error {
			status, err := members.FetchStatus(ctx, c)
			if err != nil {
				return err
			}
			if output != "" {
				return cmp.Or(a.ui.Encode(output, status), status.CheckQuorum())
			}
			return cmp.Or(status.Print(a.out), status.CheckQuorum())
		}),
	}
	a.outputFlag(cmd, &output)
	return cmd
}

func (a *app) serverRemoveCmd() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use: "remove ID|ADDRESS", Short: "Remove a server from the cluster",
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
	cmd.Flags().StringVar(&a.cluster.Context, "context", "", "the kubeconfig context (default: the current one)")
	a.outputFlag(cmd, &output)
	return cmd
}
