package localcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/admin/identity"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy/gitops"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/devloop"
	"github.com/writ-dev/writ/internal/confine"
	"github.com/writ-dev/writ/nodeagent"
)

// agentStopTimeout lets the slowest pod stop, and the agent clean up after it.
const agentStopTimeout = nodeagent.LongestStopGrace + 15*time.Second

// cluster is one server and one node agent in this process.
type cluster struct {
	client *client.Client
	// earlierEvents were recorded before the node agent started.
	earlierEvents devloop.EventVersions
	// stops are called in reverse order, so that pods end before the server.
	stops []func() error
}

// startCluster returns when the node, if any, is ready. If the server or the agent ends on its
// own, fail is called, which must cancel ctx.
func startCluster(ctx context.Context, fail context.CancelCauseFunc, run *runDir, o Options) (_ *cluster, err error) {
	data, err := filepath.Abs(cmp.Or(o.Data, filepath.Join(run.path, "server")))
	if err != nil {
		return nil, err
	}
	_, err = os.Lstat(data)
	isNewDir := errors.Is(err, fs.ErrNotExist)

	options := server.Options{Data: data, Listen: o.Listen, Observe: o.Observe, Networks: o.Networks, Monitoring: o.Monitoring, LocalNode: defaultNodeName(), Version: host.Version(), Logger: o.Logger}
	ports := &nodePorts{memory: o.ports, chosen: map[string]int32{}}
	options.ProposeNodePort = ports.propose
	options.BalancerSeed = run.path
	restrictions := gitops.Restrictions{AllowUnconfined: confine.IsWaived(), NotifyHosts: o.NotifyHosts}
	gitops.AddCanarySweeper(&options)
	if err := gitops.AddToServer(&options, true, restrictions); err != nil {
		return nil, err
	}
	options.Namespace = run.namespace
	s, err := server.New(options)
	if err != nil {
		return nil, err
	}
	c := &cluster{}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.stop())
		}
	}()
	start := func(name string, grace time.Duration, ready <-chan struct{}, run func(context.Context) error) error {
		c.stops = append(c.stops, runUntilStopped(ctx, name, grace, func(ctx context.Context) { fail(componentError{cmp.Or(run(ctx), context.Canceled)}) }))
		select {
		case <-ready:
			return nil
		case <-ctx.Done():
			return cmp.Or(findFailure(ctx), ctx.Err())
		}
	}
	if err := start("server", 5*time.Second, s.Ready(), s.Run); err != nil {
		return nil, err
	}

	// The directory holds the cluster's keys, and is often in the project's repository.
	if isNewDir {
		if err := os.WriteFile(filepath.Join(data, ignoreFile), []byte(ignoreText), 0o644); err != nil {
			return nil, err
		}
	}

	// A link, because the server renews the certificate in its file.
	if err := os.Symlink(s.AdminKubeconfig(), run.kubeconfig()); err != nil {
		return nil, err
	}
	if c.client, err = client.FromKubeconfig(run.kubeconfig()); err != nil {
		return nil, err
	}
	c.stops = append(c.stops, func() error { c.client.Close(); return nil })
	c.earlierEvents, err = devloop.ListEventVersions(ctx, c.client, "")
	if err != nil {
		return c, err
	}
	if o.restriction != nil {
		return c, markPodsStopped(ctx, c.client, s.LocalNode(), o.restriction)
	}

	if err := ports.moveTaken(ctx, c.client); err != nil {
		return c, err
	}

	o.Kubeconfig, o.Name, o.Dir = s.NodeKubeconfig(), s.LocalNode(), filepath.Join(run.path, "node")
	o.Address, o.embedded = netip.AddrFrom4([4]byte{127, 0, 0, 1}), true
	o.Runtime.ephemeral, o.historyDir = true, filepath.Join(data, "node-history")
	o.ReservedMemory = NoReservedMemory // a project must fit although there is no other node
	joined := make(chan struct{})
	err = start("node agent", agentStopTimeout, joined, func(ctx context.Context) error {
		return runNode(ctx, o.AgentOptions, filepath.Join(data, "persistent-volumes"), func(*identity.Identity) { close(joined) })
	})
	if err == nil {
		err = waitForNode(ctx, c.client)
	}
	return c, cmp.Or(findFailure(ctx), err)
}

// findFailure returns the error with which the server or the agent canceled ctx.
func findFailure(ctx context.Context) error {
	if failure, ok := context.Cause(ctx).(componentError); ok && !errors.Is(failure.error, context.Canceled) {
		return failure.error
	}
	return nil
}

type componentError struct{ error }

// runUntilStopped runs a component beyond the end of ctx. stop waits at most grace for it.
func runUntilStopped(ctx context.Context, name string, grace time.Duration, run func(context.Context)) (stop func() error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	done := make(chan struct{})
	go func() { run(ctx); close(done) }()
	return func() error {
		cancel()
		select {
		case <-done:
			return nil
		case <-time.After(grace):
			return fmt.Errorf("the %s did not stop within %s", name, grace)
		}
	}
}

func (c *cluster) stop() (err error) {
	for _, stop := range slices.Backward(c.stops) {
		err = errors.Join(err, stop())
	}
	return err
}

// waitForNode keeps the first pods from being reported as unschedulable.
func waitForNode(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	events, err := c.Watch(ctx, api.Node, 0, api.ListOptions{})
	if err != nil {
		return fmt.Errorf("wait for the node: %w", err)
	}
	for e := range events {
		if e.Object.IsZero() || e.Type == api.Deleted {
			continue
		}
		n, err := api.Decode[corev1.Node](e.Object)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool {
			return t.Effect == corev1.TaintEffectNoExecute && (t.Key == corev1.TaintNodeNotReady || t.Key == corev1.TaintNodeUnreachable)
		}) {
			continue // left from the previous run
		}
		for _, cond := range n.Status.Conditions {
			if cond.Type == corev1.NodeReady && cond.Status == corev1.ConditionTrue {
				return nil
			}
		}
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("wait for the node: %w", err)
	}
	return errors.New("wait for the node: the server ended the watch")
}
