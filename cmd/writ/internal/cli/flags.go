package cli

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cluster/client"
)

// outputFlag adds -o to a verb; empty means for people.
func (a *app) outputFlag(cmd *cobra.Command, output *string) {
	cmd.Flags().StringVarP(output, "output", "o", "", "output format: json or yaml (default for people)")
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions([]string{"json", "yaml"}, cobra.ShellCompDirectiveNoFileComp))
	pre := cmd.PreRunE
	cmd.PreRunE = func(c *cobra.Command, args []string) error {
		switch *output {
		case "", "json", "yaml":
		default:
			return usageError{fmt.Errorf("unknown output format %q: use json or yaml", *output)}
		}
		if pre != nil {
			return pre(c, args)
		}
		return nil
	}
}

func (a *app) targetFlag(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&a.cluster.Target, "target", "", "what the cluster is: writ, or kube for any Kubernetes: there by server-side applies, in stages instead of one transaction (default: the environment's, or writ)")
	_ = cmd.RegisterFlagCompletionFunc("target", cobra.FixedCompletions([]string{"writ", "kube"}, cobra.ShellCompDirectiveNoFileComp)) // the flag is there
}

// envFlag adds --env to a command that takes a release's name.
func (a *app) envFlag(cmd *cobra.Command) {
	cmd.Flags().StringArrayVarP(&a.cluster.Environments, "env", "e", nil, "use the cluster and namespace of this environment of ./writ.yaml")
}

// connect finds the cluster for a command that has no --target. It sets an
// empty namespace to the context's.
func (a *app) connect(namespace *string) (*client.Client, error) {
	c, err := a.cluster.Connect()
	if err != nil {
		return nil, err
	}
	*namespace = cmp.Or(*namespace, c.Namespace)
	return c.Direct, nil
}
