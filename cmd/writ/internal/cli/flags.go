package cli

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/terminal"
)

// outputFlag adds -o to a verb; empty means for people.
func (a *app) outputFlag(cmd *cobra.Command, output *string) {
	cmd.Flags().StringVarP(output, "output", "o", "", "output format: json or yaml (default: human-readable text)")
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions([]string{"json", "yaml"}, cobra.ShellCompDirectiveNoFileComp))
	pre := cmd.PreRunE
	cmd.PreRunE = func(c *cobra.Command, args []string) error {
		switch *output {
		case "", "json", "yaml":
		default:
			return terminal.Usagef("unknown output format %q: use json or yaml", *output)
		}
		if pre != nil {
			return pre(c, args)
		}
		return nil
	}
}

func (a *app) targetFlag(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&a.cluster.Target, "target", "", "cluster type: writ, or kube for Kubernetes, which uses staged server-side apply instead of a transaction (default: the environment's target, or writ)")
	_ = cmd.RegisterFlagCompletionFunc("target", cobra.FixedCompletions([]string{"writ", "kube"}, cobra.ShellCompDirectiveNoFileComp)) // the flag is there
}

// envFlag adds --env to a command that takes a release's name.
func (a *app) envFlag(cmd *cobra.Command) {
	cmd.Flags().StringArrayVarP(&a.cluster.Environments, "env", "e", nil, "use the cluster and namespace of this environment in ./writ.yaml")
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

// withClient connects before it runs a command that takes no namespace.
func (a *app) withClient(run func(context.Context, *client.Client, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		c, err := a.connect(new(string))
		if err != nil {
			return err
		}
		defer c.Close()
		return run(cmd.Context(), c, args)
	}
}
