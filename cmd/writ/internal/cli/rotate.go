package cli

import (
	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
)

func (a *app) rotateCmd() *cobra.Command {
	var namespace, output string
	var now bool
	cmd := &cobra.Command{
		Use: "rotate DEPENDENCY", Short: "Replace the password of a dependency",
		Long: `Give the provider a new user and password, and 15 seconds later the consumer's pods. The
old credentials stay valid for the overlap of the ServiceClass, by default an hour. An application
that reads the binding's files must read them again within that time. One that gets
variables is restarted, and the old credentials last until its old pods are gone.

On Kubernetes, change the dependency's field rotate, and apply.

On Writ's cluster, a rollback does not undo a rotation. To apply a value of rotate that
ends in /now, a consumer with a canary needs --skip-canaries.`,
		Example: "  writ rotate api-db\n  writ rotate api-db --now", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.connectToWrit(cmd, &namespace)
			if err != nil {
				return err
			}
			defer c.Close()
			b, err := deploy.Rotate(cmd.Context(), c, namespace, args[0], now)
			if err != nil {
				return err
			}

			if now {
				a.ui.Step("note", "the old credentials are revoked within 10 seconds, and new connections may fail until the pods have the new credentials")
				if warning := deploy.DescribeStrandedPods(cmd.Context(), c, namespace, args[0]); warning != "" {
					a.ui.Step("warning", "%s", warning)
				}
			}

			if output != "" {
				return a.ui.Encode(output, b)
			}
			a.ui.Step("rotated", "%s/%s to generation %d; older generations still valid: %d", namespace, b.Name, b.Spec.Active, len(b.Spec.Credentials)-1)
			return nil
		},
	}
	cmd.Flags().BoolVar(&now, "now", false, "end the old passwords at once, after a leak; new connections fail for about 10 seconds, or with variables until the pods have restarted")
	a.namespaceFlag(cmd, &namespace)
	a.outputFlag(cmd, &output)
	return cmd
}
