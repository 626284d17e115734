package pod

import (
	"slices"
	"time"
)

// imageChangeDelay is how long a container keeps running after its image has
// changed. Changes in quick succession cause one restart, and the client that made
// the change still reads the pod as ready, as it does from a kubelet.
const imageChangeDelay = time.Second

// imageChange tracks a container's image, the one field of its spec that can change.
type imageChange struct {
	// imageRef is the image of the current run, or of the next if it is waiting.
	// wantedRef is the one in the pod's spec.
	imageRef, wantedRef string
	// replaceAt is when a run of another image than wantedRef is stopped.
	replaceAt time.Time
	// replaced means that it was, so it restarts whatever the restart policy.
	replaced bool
}

// noteImages reads the images from the pod's spec.
func (m *machine) noteImages(now time.Time) {
	for i, spec := range slices.Concat(m.pod.Spec.InitContainers, m.pod.Spec.Containers) {
		if c := m.containers[i]; c.wantedRef != spec.Image {
			c.wantedRef, c.replaceAt = spec.Image, now.Add(imageChangeDelay)
		}
	}
}

// replaceImages stops the containers that run an outdated image, and ends the
// back-off of those that wait with one. An init container that is not a sidecar
// runs to its end. The generation counts as observed once no outdated container
// can be reported as ready.
func (m *machine) replaceImages(now time.Time, at func(time.Time)) {
	pending := false
	for _, c := range m.containers {
		switch {
		case c.imageRef == c.wantedRef || m.isStopping():
		case c.phase == waiting:
			c.imageRef, c.retryAt, c.crashes, c.failures = c.wantedRef, time.Time{}, 0, 0
			c.reason, c.message, c.pullError = "", "", ""
		case c.phase == exited || c.stop || c.init && !c.sidecar:
		case c.phase == starting:
			pending = true
		case now.Before(c.replaceAt):
			pending = true
			at(c.replaceAt)
		default:
			c.replaced = true
			m.kill(c, gracePeriod(m.pod, nil), now)
		}
	}
	if !pending {
		m.observed = m.pod.Generation
	}
}
