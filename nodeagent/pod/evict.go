package pod

import (
	"context"
	"os"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"
)

const reasonEvicted = "Evicted"

// Evict kills the pod's containers, fails it and deletes its ephemeral volumes.
// It returns when that is done or ctx ends.
func (w *Worker) Evict(ctx context.Context, message string) {
	w.send(func(m *machine) {
		if m.evict(message) {
			w.o.Event(corev1.EventTypeWarning, reasonEvicted, message)
		}
	})
	select {
	case <-w.freed:
	case <-ctx.Done():
	}
}

// evict reports whether it ended the pod. One that has ended only loses its grace period.
func (m *machine) evict(message string) bool {
	m.forced = true
	if m.ended != "" {
		return false
	}
	m.ended, m.eviction = corev1.PodFailed, message
	return true
}

// findDisruption says how the node ended the pod for good, or is empty if it did not.
func (m *machine) findDisruption() string {
	for _, c := range m.containers {
		if c.wasShutDown() && !m.restarts(c) {
			return "the node shut down"
		}
	}

	if m.eviction != "" || m.pod.Spec.RestartPolicy != corev1.RestartPolicyNever || m.pod.DeletionTimestamp != nil {
		return m.eviction
	}
	for _, c := range m.containers {
		if !c.sidecar && (m.leaving && m.ended == "" && c.stop || c.state != nil && c.state.Reason == reasonUnknown) {
			return "the node agent stopped"
		}
	}
	return ""
}

// removeVolumes frees the ephemeral volumes of a pod that will not run again.
func (w *Worker) removeVolumes() {
	w.volumes.mu.Lock()
	defer w.volumes.mu.Unlock()
	clear(w.volumes.byName)
	if err := os.RemoveAll(filepath.Join(w.dir(), "volumes")); err != nil {
		w.log.Warn("remove volumes", "error", err.Error())
	}
}
