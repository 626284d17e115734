package nodeagent

import (
	"context"
	"slices"
	"time"

	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

const (
	imageGCPeriod = 10 * time.Minute
	// imageMaxIdle is long because the user's other projects share the store.
	imageMaxIdle = 14 * 24 * time.Hour
	// imageMinIdle applies on a full disk. It protects an image that another
	// process has pulled and is about to run.
	imageMinIdle = 2 * time.Minute
)

// collectImages periodically removes pulled images that have long been unused.
func (s *podSet) collectImages(ctx context.Context) {
	for sleep.For(ctx, imageGCPeriod); ctx.Err() == nil; sleep.For(ctx, imageGCPeriod) {
		s.pruneImages(ctx, imageMaxIdle)
	}
}

// pruneImages removes idle pulled images that no pod of this node names, and
// returns how many.
func (s *podSet) pruneImages(ctx context.Context, idle time.Duration) int {
	engine, ok := s.a.o.Runtime.(runtime.Engine)
	if !ok {
		return 0
	}
	config := runtime.PruneConfig{UnusedFor: idle}
	for _, p := range s.hosted() {
		for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
			config.Keep = append(config.Keep, c.Image)
		}
	}
	removed, err := engine.PruneImages(ctx, config)
	if err != nil {
		s.a.log.Warn("remove unused images", "error", err.Error())
	}
	if len(removed) > 0 {
		s.a.log.Info("removed unused images", "digests", removed)
	}
	return len(removed)
}
