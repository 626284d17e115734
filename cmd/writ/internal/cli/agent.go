package cli

import (
	"errors"
	"net/netip"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/writ-dev/writ/cmd/writ/internal/localcluster"
)

func (a *app) agentCmd() *cobra.Command {
	var o localcluster.AgentOptions
	var verbose bool
	cmd := &cobra.Command{
		Use:   "agent --kubeconfig FILE",
		Short: "Run a node agent: the pods that the scheduler gives to this machine",
		Long: `Joins the cluster that FILE names (a server writes node.kubeconfig into its data
directory) and runs pods in the sandbox runtime until it is interrupted; its pods end
with it. It needs Linux, but no root and no daemon.`,
		Example: `  writ agent --kubeconfig data/node.kubeconfig
  writ agent --kubeconfig data/node.kubeconfig --name node-2`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.Kubeconfig, o.Logger = a.cluster.Kubeconfig, a.logger(verbose)
			if o.Kubeconfig == "" {
				return usageError{errors.New("--kubeconfig FILE is required: the node.kubeconfig in the server's data directory")}
			}
			return localcluster.RunAgent(cmd.Context(), a.ui, o)
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.Name, "name", "", "the node's name (default: the host's)")
	f.StringVar(&o.Dir, "dir", "", "directory for what pods write (default: a temporary one, with persistent volumes in the user's state directory)")
	f.StringVar(&o.ImageDir, "images", "", "the image store (default: the one of 'writ image')")
	registerNetworkFlags(f, &o)
	f.BoolVarP(&verbose, "verbose", "v", false, "log what the agent does")
	return cmd
}

const observeUsage = "allow and record undeclared connections, except in namespaces labeled writ.dev/access-mode=enforce; see 'writ suggest'"

func registerNetworkFlags(f *pflag.FlagSet, n *localcluster.AgentOptions) {
	f.Uint16Var(&n.HTTPPort, "http-port", 0, "HTTP `port` of Ingresses (default: 80, else 8080, else any)")
	f.Uint16Var(&n.HTTPSPort, "https-port", 0, "HTTPS `port` of Ingresses (default: 443, else 8443, else any)")
	f.Func("dns", "DNS server for external host names, as `IP[:PORT]` (default: the host's resolver)", func(text string) error {
		if ip, err := netip.ParseAddr(text); err == nil {
			n.DNSServer = netip.AddrPortFrom(ip, 53)
		} else if n.DNSServer, err = netip.ParseAddrPort(text); err != nil {
			return errors.New("must be an IP address with an optional port")
		}
		return nil
	})
}
