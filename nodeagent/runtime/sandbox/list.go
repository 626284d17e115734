//go:build linux

package sandbox

import (
	"context"
	"maps"
	"slices"

	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/setup"
)

// ListSandboxes returns the sandboxes, ordered by ID.
func (r *Runtime) ListSandboxes(context.Context) ([]runtime.SandboxStatus, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var list []runtime.SandboxStatus
	for _, id := range slices.Sorted(maps.Keys(r.pods)) {
		if p := r.pods[id]; isClosed(p.ready) && p.netNS >= 0 {
			list = append(list, runtime.SandboxStatus{ID: id, NetNSPath: p.procDir + "/ns/net"})
		}
	}
	return list, nil
}

// ListContainers returns running and ended containers, ordered by ID.
func (r *Runtime) ListContainers(context.Context) ([]runtime.ContainerStatus, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var list []runtime.ContainerStatus
	for _, id := range slices.Sorted(maps.Keys(r.containers)) {
		c := r.containers[id]
		if !isClosed(c.ready) || c.process == nil {
			continue
		}
		status := runtime.ContainerStatus{ID: id, SandboxID: c.pod.id, Image: setup.DescribeImage(c.image), Labels: maps.Clone(c.labels), Started: c.started}
		if isClosed(c.done) {
			exit := c.exit
			status.Exit = &exit
		}
		list = append(list, status)
	}
	return list, nil
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
