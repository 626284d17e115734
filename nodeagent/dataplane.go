package nodeagent

import (
	"context"
	"path/filepath"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/nodeagent/internal/dataplane"
)

// Init lets the program serve as writ-proxy, the process that carries DNS, egress and
// published ports while no agent runs. Call it at the start of main. Without it they
// end with Run, even with Options.KeepPods.
func Init() { dataplane.Init() }

// processDetacher is a runtime that can move a process out of the agent's service.
type processDetacher interface{ DetachProcess(pid int) error }

func (o Options) networkPin() string { return filepath.Join(o.Dir, "netns") }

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
	return dataplane.Attach(o, filepath.Join(a.o.Dir, "proxy"), a.o.networkPin(), detach)
}

// closeNetwork leaves the proxy and the network to the next agent if they are in use.
// cause is the error that ended the agent.
func (a *agent) closeNetwork(ctx context.Context, cause error) error {
	if a.plane == nil {
		if a.fabric.Adopted() {
			return a.fabric.Leave() // a proxy may be using it
		}
		return a.fabric.Close()
	}
	keep := a.hasProxyProcess() && a.keepsPods(ctx) && !apierrors.IsUnauthorized(cause) && (a.fabric.HasPods() || a.plane.IsPublishing())
	a.plane.Close(keep)
	if keep {
		return a.fabric.Leave()
	}
	return a.fabric.Close()
}
