package nodeagent

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"
	"uuid"

	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// orphanPeriod is how often removals that failed are tried again.
const orphanPeriod = time.Minute

// collectOrphans removes what a durable runtime has of pods that were deleted
// while no agent ran. It must start after the node's pods have been listed.
func (s *podSet) collectOrphans(ctx context.Context) {
	durable, ok := s.a.o.Runtime.(runtime.Durable)
	for ; ok && ctx.Err() == nil; sleep.For(ctx, orphanPeriod) {
		if err := s.removeOrphans(ctx, durable); err != nil && ctx.Err() == nil {
			s.a.log.Warn("remove deleted pods", "error", err.Error())
		}
	}
}

func (s *podSet) removeOrphans(ctx context.Context, durable runtime.Durable) error {
	sandboxes, err := durable.ListSandboxes(ctx)
	orphans := map[string]bool{}
	for _, found := range sandboxes {
		orphans[found.ID] = true
	}
	for _, dir := range []string{s.volumeDir(), s.a.logs.Dir()} {
		entries, _ := os.ReadDir(dir) // absent until the first pod
		for _, e := range entries {
			// Anything else in a directory that the user chose is not the agent's.
			if isUID(e.Name()) {
				orphans[e.Name()] = true
			}
		}
	}
	// Last, because a pod is hosted before any of the above exists.
	for _, p := range s.hosted() {
		delete(orphans, string(p.UID))
	}
	for uid := range orphans {
		ctx, cancel := context.WithTimeout(ctx, orphanPeriod)
		cause := durable.RemoveSandbox(ctx, uid)
		cancel()
		if cause == nil {
			cause = errors.Join(os.RemoveAll(filepath.Join(s.volumeDir(), uid)), s.a.archive.Retire(uid))
		}
		err = errors.Join(err, cause)
	}
	return err
}

// isUID reports whether the name of a directory can be the UID of a pod.
func isUID(name string) bool {
	_, err := uuid.Parse(name)
	return err == nil
}

// volumeDir has a directory for each pod.
func (s *podSet) volumeDir() string { return filepath.Join(s.a.o.Dir, "volumes") }
