package nodeagent

import (
	"context"
	"slices"
	"time"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

const (
	imageGCPeriod = 10 * time.Minute
	// imageMaxIdle is long because the user's other projects share the store.
	imageMaxIdle = 14 * 24 * time.Hour
)

// collectImages periodically removes pulled images that have long been unused.
func (s *podSet) collectImages(ctx context.Context, engine runtime.Engine) {
	for sleep(ctx, imageGCPeriod); ctx.Err() == nil; sleep(ctx, imageGCPeriod) {
		config := runtime.PruneConfig{UnusedFor: imageMaxIdle}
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
	}
}
