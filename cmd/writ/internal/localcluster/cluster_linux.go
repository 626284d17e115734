package localcluster

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/gitops"
	"github.com/writ-dev/writ/cmd/writ/internal/host"
	"github.com/writ-dev/writ/cmd/writ/internal/identity"
	"github.com/writ-dev/writ/lang/confine"
)

// cluster is one server and one node agent in this process.
type cluster struct {
	client *client.Client
	// stops are called in reverse order, so that pods end before the server.
	stops []func() error
}

// startCluster returns when the node is ready. If the server or the agent ends on its
// own, fail is called, which must cancel ctx.
func startCluster(ctx context.Context, fail context.CancelCauseFunc, run *runDir, o Options) (_ *cluster, err error) {
	data, err := filepath.Abs(cmp.Or(o.Data, filepath.Join(run.path, "server")))
	if err != nil {
		return nil, err
	}
	options := server.Options{Data: data, Listen: o.Listen, Observe: o.Observe, Networks: o.Networks, Monitoring: o.Monitoring, LocalNode: defaultNodeName(), Version: host.Version(), Logger: o.Logger}
	restrictions := gitops.Restrictions{AllowUnconfined: confine.IsWaived(), NotifyHosts: o.NotifyHosts}
	if err := gitops.AddToServer(&options, true, restrictions); err != nil {
		return nil, err
	}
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
	// A link, because the server renews the certificate in its file.
	if err := os.Symlink(s.AdminKubeconfig(), run.kubeconfig()); err != nil {
		return nil, err
	}
	if c.client, err = client.FromKubeconfig(run.kubeconfig()); err != nil {
		return nil, err
	}
	c.stops = append(c.stops, func() error { c.client.Close(); return nil })
	o.Kubeconfig, o.Name, o.Dir = s.NodeKubeconfig(), s.LocalNode(), filepath.Join(run.path, "node")
	o.Address, o.embedded = netip.AddrFrom4([4]byte{127, 0, 0, 1}), true
	o.Runtime.ephemeral, o.historyDir = true, filepath.Join(data, "node-history")
	joined := make(chan struct{})
	err = start("node agent", 15*time.Second, joined, func(ctx context.Context) error {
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

// runDir holds the kubeconfig of one writ up and, without --data, its state.
type runDir struct {
	path string
	lock *os.File
}

// openRunDir creates and locks the run directory of a project, and clears stale contents.
func openRunDir(project string) (*runDir, error) {
	base, err := host.StateDir()
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256([]byte(project))
	path := filepath.Join(base, "up", filepath.Base(project)+"-"+hex.EncodeToString(sum[:4]))
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, fmt.Errorf("create the state directory: %w", err)
	}
	lock, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock the project: %w", err)
	}
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		defer lock.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fmt.Errorf("%s is already up (process %s); stop that one first, or use 'writ apply %s' to change it",
				project, readLockHolder(lock), project)
		}
		return nil, fmt.Errorf("lock the project: %w", err)
	}
	if err := removeRunDir(path); err != nil {
		return nil, fmt.Errorf("clear the run directory: %w", err)
	}
	if err := os.Mkdir(path, 0o700); err != nil {
		return nil, fmt.Errorf("create the run directory: %w", err)
	}
	if err := lock.Truncate(0); err == nil {
		_, _ = lock.WriteAt([]byte(strconv.Itoa(os.Getpid())), 0)
	}
	return &runDir{path: path, lock: lock}, nil
}

func readLockHolder(lock *os.File) string {
	b := make([]byte, 16)
	n, _ := lock.ReadAt(b, 0)
	if n == 0 {
		return "unknown"
	}
	return string(b[:n])
}

func (d *runDir) close() error {
	err := removeRunDir(d.path)
	_ = os.Remove(d.path + ".lock")
	_ = d.lock.Close()
	return err
}

func (d *runDir) kubeconfig() string { return filepath.Join(d.path, host.KubeconfigName) }
