package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

func (a *app) targetFlag(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&a.cluster.Target, "target", "", "cluster type: writ, or kube for Kubernetes, which uses staged server-side apply instead of a transaction (default: the environment's target, or writ)")
	_ = cmd.RegisterFlagCompletionFunc("target", cobra.FixedCompletions([]string{"writ", "kube"}, cobra.ShellCompDirectiveNoFileComp)) // the flag is there
}

// formatTargetFlag repeats --target kube for a suggested command.
func (a *app) formatTargetFlag() string {
	if a.cluster.Target != "kube" {
		return ""
	}
	return " --target kube"
}

// allNamespacesFlag adds -A. As in kubectl, it takes precedence over -n.
func allNamespacesFlag(cmd *cobra.Command, all *bool) {
	cmd.Flags().BoolVarP(all, "all-namespaces", "A", false, "include all namespaces")
}

const errNameInAllNamespaces = terminal.UsageError("names cannot be combined with --all-namespaces")

// switchValue hides from pflag that a flag is boolean, so that help shows no "[=true|false]".
// The flag still needs no value.
type switchValue struct{ pflag.Value }

// hideSwitchValues applies switchValue to the flags of a command.
func hideSwitchValues(cmd *cobra.Command) {
	for _, flags := range []*pflag.FlagSet{cmd.LocalFlags(), cmd.InheritedFlags()} {
		flags.VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() == "bool" {
				f.Value = switchValue{f.Value}
			}
		})
	}
}
