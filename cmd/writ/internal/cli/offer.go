package cli

import (
	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy/approval"
)

func (a *app) offerCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "offer",
		Short: "Approve the consumers of an Offer",
		Long: `An Offer with approval: manual admits only the workloads that its owner has approved.
'writ get offers' lists the waiting workloads. A recreated workload needs a new approval.`,
		Example: "  writ offer approve ledger payments/Deployment/checkout",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.approvalCmd("approve", "Let a workload use an Offer", true), a.approvalCmd("revoke", "Withdraw an approval and end the workload's connections", false))
	return cmd
}

func (a *app) approvalCmd(verb, short string, approved bool) *cobra.Command {
	var namespace, output string
	cmd := &cobra.Command{
		Use: verb + " OFFER NAMESPACE/KIND/NAME", Short: short,
		Example: "  writ offer " + verb + " ledger payments/Deployment/checkout -n bank", Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.connectToWrit(cmd, &namespace)
			if err != nil {
				return err
			}
			defer c.Close()
			offer, err := approval.Set(cmd.Context(), c, api.OfferKind.Key(namespace, args[0]), args[1], approved)
			if err != nil {
				return err
			}
			if output != "" {
				return a.ui.Encode(output, offer)
			}
			a.ui.Step(verb+"d", "%s for Offer %s/%s", args[1], namespace, args[0])
			return nil
		},
	}
	a.namespaceFlag(cmd, &namespace)
	a.outputFlag(cmd, &output)
	return cmd
}
