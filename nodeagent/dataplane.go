package nodeagent

import (
	"context"
	"path/filepath"

	"github.com/writ-dev/writ/nodeagent/internal/dataplane"
)

// Init lets the program serve as writ-proxy, the process that carries DNS, egress and
// published ports while no agent runs. Call it at the start of main. Without it they
// end with Run, even with Options.KeepPods.
func Init() { dataplane.Init() }

// processDetacher is a runtime that can move a process out of the agent's service.
type processDetacher interface{ DetachProcess(pid int) error }

func (o Options) networkPin() string { return filepath.Join(o.Dir, "netns") }

func (o Options) proxyDir() string { return filepath.Join(o.Dir, "proxy") }

func (a *agent) hasProxyProcess() bool { return a.o.KeepPods && dataplane.CanDetach() }

func (a *agent) openDataPlane() (*dataplane.Client, error) {
	o := dataplane.Options{Fabric: a.fabric, DNSServer: a.o.DNSServer, Report: a.reportOutbound, Resolved: a.reportObservedLookup, Logger: a.log}
	if !a.hasProxyProcess() {
		return dataplane.Start(o)
	}
	detach := func(int) error { return nil }
	if d, ok := a.o.Runtime.(processDetacher); ok {
		detach = d.DetachProcess
	}
	return dataplane.Attach(o, a.o.proxyDir(), a.o.networkPin(), detach)
}

// closeNetwork leaves the proxy and the network to the next agent if they are in use.
func (a *agent) closeNetwork(ctx context.Context) error {
	if a.plane == nil {
		if a.fabric.Adopted() {
			return a.fabric.Leave() // a proxy may be using it
		}
		return a.fabric.Close()
	}
	keep := a.hasProxyProcess() && a.keepsPods(ctx) && !isShutdown(ctx) && (a.fabric.HasPods() || a.plane.IsPublishing())
	a.plane.Close(keep)
	if keep {
		return a.fabric.Leave()
	}
	return a.fabric.Close()
}
