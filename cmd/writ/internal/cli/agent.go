package cli

import (
	"errors"
	"net/netip"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/writ-dev/writ/cluster/protection"
	"github.com/writ-dev/writ/cmd/writ/internal/base/crash"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/localcluster"
)

func (a *app) agentCmd() *cobra.Command {
	var o localcluster.AgentOptions
	var verbose bool
	cmd := &cobra.Command{
		Use:   "agent [--join URL --token TOKEN]",
		Short: "Run a node agent, which runs the pods scheduled to this machine",
		Long: `Join a cluster and run pods until interrupted. 'writ token create' prints the command
line for joining. On the server's machine, --kubeconfig DATA/node.kubeconfig also works.

The agent stores its key, its certificate and the server's URL in its directory, so a
restart needs neither --join nor a token. It waits for a server that is not up.

Requires Linux. The sandbox runtime needs neither root nor a daemon, and its pods stop
when the agent stops. With --runtime containerd they keep running, and the next agent
adopts them.

When systemd shuts the machine down, or on SIGUSR1, the agent stops all pods as a
deletion does, consumers first, and exits. They run again at its next start.

A relative --cgroup-parent is below containerd's cgroup on cgroup v1, and beside it on v2.`,
		Example: `  writ agent --join https://192.0.2.1:6443 --token TOKEN --runtime containerd --dir /var/lib/writ-agent --port 10250
  writ agent --kubeconfig data/node.kubeconfig --name node-2`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			crash.EnableAbort()
			o.Kubeconfig, o.Logger = a.cluster.Kubeconfig, a.logger(verbose)
			if o.Token != "" && o.TokenFile != "" || o.Kubeconfig != "" && o.Token+o.TokenFile != "" {
				return terminal.UsageError("use only one of --token, --token-file and --kubeconfig")
			}
			if o.ShutdownTimeout <= 0 {
				return terminal.UsageError("--shutdown-timeout must be positive, such as 5m")
			}
			if !o.Address.IsValid() {
				var err error
				if o.Address, err = readAddressVariable(); err != nil {
					return err
				}
			}
			return localcluster.RunAgent(cmd.Context(), a.ui, o)
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.Name, "name", "", "node name (default: the host name)")
	f.StringVar(&o.Dir, "dir", "", "directory for the node's identity, pod data and volumes (default: ~/.local/state/writ/nodes/NAME)")
	f.StringVar(&o.Join, "join", "", "`URL` of the server (default: $WRIT_JOIN, then the stored one)")
	f.StringVar(&o.Token, "token", "", "join token from 'writ token create' (default: $WRIT_TOKEN)")
	f.StringVar(&o.TokenFile, "token-file", "", "read the join token from this `file`")
	f.Func("address", "`IP` at which the server and other nodes reach this node (default: $WRIT_ADDRESS, then the source of the route to the server)", newAddressParser(&o.Address))
	f.Func("publish-address", "`IP` at which clients reach Ingresses and published Services: one of this machine's, 0.0.0.0 for all, or its public one behind NAT (default: --address)", newAddressParser(&o.PublishAddress))
	f.IntVar(&o.MTU, "mtu", 0, "MTU of pods (default: the MTU of the interface with --address, minus 50)")
	f.StringVar(&o.ImageDir, "images", "", "image store directory (default: the store used by 'writ image')")
	f.Uint16Var(&o.Port, "port", 0, "TCP `port` at which the servers reach this agent (default: any free one)")
	f.DurationVar(&o.ShutdownTimeout, "shutdown-timeout", localcluster.DefaultShutdownTimeout, "time that all pods together get to stop when the machine shuts down")
	f.Func("reserved-memory", "`size` of the memory that is kept from pods, or 0 (default: 10%, from 512Mi to 2Gi, at most 25%)", func(text string) error {
		if text == "0" {
			o.ReservedMemory = localcluster.NoReservedMemory
			return nil
		}
		return newSizeParser(&o.ReservedMemory)(text)
	})
	registerServersFlag(cmd, &o.Servers)
	registerNetworkFlags(f, &o)
	registerLogSizeFlag(f, &o.LogMaxBytes)
	registerRuntimeFlags(cmd, &o.Runtime)
	f.BoolVarP(&verbose, "verbose", "v", false, "enable verbose logging")
	return cmd
}

const observeUsage = "allow and record undeclared connections, except in namespaces labeled writ.dev/access-mode=enforce; see 'writ suggest'"

func registerNetworkFlags(f *pflag.FlagSet, n *localcluster.AgentOptions) {
	f.Uint16Var(&n.HTTPPort, "http-port", 0, "HTTP `port` of Ingresses (default: 80, or 8080 without privileges; only writ up moves on if that is in use)")
	f.Uint16Var(&n.HTTPSPort, "https-port", 0, "HTTPS `port` of Ingresses (default: 443, or 8443 without privileges; only writ up moves on if that is in use)")
	f.Func("trusted-proxies", "`ranges` of the HTTP proxies whose X-Forwarded headers Ingresses believe", newRangesParser(&n.Proxies.Headers))
	f.Func("proxy-protocol-from", "`ranges` of the TCP load balancers that reach Ingresses with the PROXY protocol", newRangesParser(&n.Proxies.ProxyProtocol))
	f.Func("dns", "DNS server for external host names, as `IP[:PORT]` (default: the host's resolver)", func(text string) error {
		if ip, err := netip.ParseAddr(text); err == nil {
			n.DNSServer = netip.AddrPortFrom(ip, 53)
		} else if n.DNSServer, err = netip.ParseAddrPort(text); err != nil {
			return errors.New("must be an IP address with an optional port")
		}
		return nil
	})
}

func newAddressParser(address *netip.Addr) func(string) error {
	return func(text string) error {
		parsed, err := netip.ParseAddr(text)
		if err != nil {
			return errors.New("must be an IP address")
		}

		*address = parsed.Unmap()
		return nil
	}
}

// readAddressVariable returns $WRIT_ADDRESS, or zero if it is not set.
func readAddressVariable() (address netip.Addr, _ error) {
	text := os.Getenv("WRIT_ADDRESS")
	if text == "" {
		return address, nil
	}

	if err := newAddressParser(&address)(text); err != nil {
		return address, terminal.Usagef("$WRIT_ADDRESS %v, such as 10.8.0.1; got %q", err, text)
	}
	return address, nil
}

func newRangesParser(ranges *[]netip.Prefix) func(string) error {
	return func(text string) error {
		parsed, err := protection.ParseRanges(text)
		*ranges = append(*ranges, parsed...)
		return err
	}
}
