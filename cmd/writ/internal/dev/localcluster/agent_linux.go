package localcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"

	"github.com/writ-dev/writ/cmd/writ/internal/admin/identity"
	"github.com/writ-dev/writ/cmd/writ/internal/base/gctuning"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/nodeagent"
	"github.com/writ-dev/writ/nodeagent/runtime/sandbox"
)

// RunAgent joins a cluster and runs pods until ctx ends.
func RunAgent(ctx context.Context, ui *terminal.Printer, o AgentOptions) (err error) {
	if o.PublishAddress.IsValid() {
		// Not a usage error: systemd retries, and the interface may still come up.
		if err := nodeagent.CheckPublishAddress(o.PublishAddress); err != nil {
			return fmt.Errorf("--publish-address %w", err)
		}
	}

	if r := sandbox.FindRestriction(); r != nil && o.Runtime.Name != RuntimeContainerd {
		return newNoPodsError("no pod can run", r)
	}
	if !sandbox.Privileged() {
		return rerunInNamespace()
	}
	gctuning.Stay()

	ctx, stop := watchShutdown(ctx, o.Logger)
	defer stop()
	context.AfterFunc(ctx, func() {
		if errors.Is(context.Cause(ctx), nodeagent.ErrShutdown) {
			ui.Step("stopping", "all pods for a shutdown, within %s", o.ShutdownTimeout)
		}
	})

	o.waiting = func(cause error) { ui.Step("waiting", "for the server, and will keep trying: %v", cause) }
	return runNode(ctx, o, "", func(id *identity.Identity) { ui.Step("joined", "as node %s at %s", id.Name, id.Address) })
}

// serveNode runs the agent, and calls opened once its runtime is open.
func serveNode(ctx context.Context, o AgentOptions, id *identity.Identity, volumeDir string, opened func()) error {
	rt, err := openRuntime(ctx, o)
	if err != nil {
		return err
	}
	opened()

	publish := cmp.Or(o.PublishAddress, id.Address)
	err = nodeagent.Run(ctx, nodeagent.Options{
		Name: o.Name, Client: id.Client, Runtime: rt, Dir: o.Dir, HistoryDir: o.historyDir, VolumeDir: volumeDir, TLS: id.ServingTLS(), CA: id.Client.CA(), Logger: o.Logger,
		APIAddress: id.APIAddress, Address: id.Address, Listen: netip.AddrPortFrom(id.Address, o.Port).String(),
		Publish: publish.String(), Proxies: &o.Proxies, Ports: o.ports, YieldsPorts: o.yieldsPorts, FixedPorts: !o.embedded,
		HTTPPort: o.HTTPPort, HTTPSPort: o.HTTPSPort, DNSServer: o.DNSServer, MTU: o.MTU, KeepPods: o.Runtime.keepsPods(), LogMaxBytes: o.LogMaxBytes,
		ShutdownTimeout: o.ShutdownTimeout, ReservedMemory: o.ReservedMemory, DiscountsResume: o.Runtime.ephemeral,
	})
	return errors.Join(err, rt.Close())
}

// rerunInNamespace reruns the command in a user namespace, where it has the privileges to
// create network namespaces, and waits for it.
func rerunInNamespace() error {
	code, err := sandbox.Reenter(os.Args[1:])
	if err == nil && code != 0 {
		err = terminal.ExitError(code)
	}
	return err
}

func defaultNodeName() string {
	if h, err := os.Hostname(); err == nil && h != "" {
		return strings.ToLower(h)
	}
	return "node"
}
