package nodeagent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/nodeagent/internal/dataplane"
	"github.com/writ-dev/writ/nodeagent/internal/network"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// removalGrace is the grace period of containers whose pods are no longer known.
const removalGrace = 30 * time.Second

// RemoveNetwork ends the writ-proxy and removes the network that a Run with KeepPods
// has left in o.Dir. It also uses o.Address and o.Logger. No agent may be running there.
func RemoveNetwork(o Options) (err error) {
	if o.Dir, err = filepath.Abs(o.Dir); err != nil {
		return err
	}
	stopErr := dataplane.Stop(o.proxyDir())
	if _, err := os.Stat(o.networkPin()); errors.Is(err, fs.ErrNotExist) {
		return stopErr
	}
	fabric, err := network.Open(network.Options{Logger: o.Logger, Address: o.Address, Pin: o.networkPin()})
	if err != nil {
		return errors.Join(stopErr, fmt.Errorf("open network: %w", err))
	}
	return errors.Join(stopErr, fabric.Prune(func(string) bool { return false }), fabric.Close())
}

// StopContainers gracefully stops the containers that a Run with KeepPods has left.
func StopContainers(ctx context.Context, engine runtime.Engine) error {
	containers, err := engine.ListContainers(ctx)
	var g errgroup.Group
	for _, c := range containers {
		if c.Exit == nil {
			g.Go(func() error { return engine.StopContainer(ctx, c.ID, runtime.StopConfig{Grace: removalGrace}) })
		}
	}
	return errors.Join(err, g.Wait())
}
