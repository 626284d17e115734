package cli

import (
	"errors"
	"net/netip"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/writ-dev/writ/cmd/writ/internal/localcluster"
	"github.com/writ-dev/writ/cmd/writ/internal/terminal"
)

func (a *app) agentCmd() *cobra.Command {
	var o localcluster.AgentOptions
	var verbose bool
	cmd := &cobra.Command{
		Use:   "agent --kubeconfig FILE",
		Short: "Run a node agent, which runs the pods scheduled to this machine",
		Long: `Join the cluster in the kubeconfig FILE and run sandboxed pods until interrupted. The
server writes node.kubeconfig to its data directory. Pods stop when the agent stops.
Requires Linux, but neither root nor a daemon.`,
		Example: `  writ agent --kubeconfig data/node.kubeconfig
  writ agent --kubeconfig data/node.kubeconfig --name node-2`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.Kubeconfig, o.Logger = a.cluster.Kubeconfig, a.logger(verbose)
			if o.Kubeconfig == "" {
				return terminal.UsageError("--kubeconfig FILE is required: use node.kubeconfig from the server's data directory")
			}
			return localcluster.RunAgent(cmd.Context(), a.ui, o)
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.Name, "name", "", "node name (default: the host name)")
	f.StringVar(&o.Dir, "dir", "", "directory for pod data (default: a temporary directory; persistent volumes go in the user's state directory)")
	f.StringVar(&o.ImageDir, "images", "", "image store directory (default: the store used by 'writ image')")
	registerNetworkFlags(f, &o)
	f.BoolVarP(&verbose, "verbose", "v", false, "enable verbose logging")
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
