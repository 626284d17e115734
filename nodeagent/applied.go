package nodeagent

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/sleep"
)

const (
	// reportPause is the least time between two reports of the applied revision.
	reportPause = 100 * time.Millisecond
	// peerPatience bounds the wait for a node that is failing and still counts as ready.
	peerPatience = 5 * time.Second
)

// reportApplied keeps api.AnnotationApplied current. A change that concerns this
// node is reported at once, and other progress with the next heartbeat.
func (a *agent) reportApplied(ctx context.Context) error {
	var routesReported uint64
	for {
		_, routeChange, routesMoved := a.publisher.ingresses.readProgress()
		grants, grantChange, moved := a.grants.readProgress()
		endpoints, sliceChange, slicesMoved := a.services.slices.readProgress()
		if err := a.programs.settle(ctx); err != nil {
			return err
		}
		if before := a.node.applied.Swap(min(grants, endpoints)); before < grantChange || before < sliceChange && a.peers.hasPeers() {
			a.node.renewNow.raise()
		}
		// An apply that changes an Ingress waits for every node.
		if routesReported < routeChange && min(grants, endpoints) >= routeChange {
			routesReported = routeChange
			a.node.renewNow.raise()
		}
		sleep.For(ctx, reportPause)
		select {
		case <-moved:
		case <-slicesMoved:
		case <-routesMoved:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// awaitPeers waits until the other ready nodes have applied what this one knows
// about a pod, and returns those that did not in time.
func (a *agent) awaitPeers(ctx context.Context, podUID string) (behind []string) {
	ctx, cancel := context.WithTimeout(ctx, peerPatience)
	defer cancel()
	need := a.listAwaitedRevisions(podUID)
	for ; ctx.Err() == nil; sleep.For(ctx, reportPause/2) {
		maps.DeleteFunc(need, func(node string, revision uint64) bool {
			lease, err := a.o.Client.Get(ctx, api.Lease.Key(corev1.NamespaceNodeLease, node))
			if err != nil {
				return false
			}
			applied, _ := api.ReadAppliedRevision(lease.Meta().Annotations)
			return applied >= revision
		})
		if len(need) == 0 {
			break
		}
	}
	return slices.Sorted(maps.Keys(need))
}

func (a *agent) listAwaitedRevisions(podUID string) map[string]uint64 {
	need := map[string]uint64{}
	_, sliceChange, _ := a.services.slices.readProgress()
	for _, n := range a.peers.nodes.all() {
		if n.Name != a.o.Name && affinity.IsReady(n) && readPeer(n).Endpoint.IsValid() {
			need[n.Name] = sliceChange
		}
	}
	for _, g := range a.grants.all() {
		revision, _ := strconv.ParseUint(g.ResourceVersion, 10, 64)
		for uid := range g.Spec.Pods {
			if uid != podUID {
				continue
			}
			for node := range need {
				if g.Spec.Concerns(node) {
					need[node] = max(need[node], revision)
				}
			}
		}
	}
	return need
}
