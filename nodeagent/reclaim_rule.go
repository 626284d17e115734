package nodeagent

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// The rules of reclaim are pure, and apply to one resource at a time, in millicores
// or bytes. A service is any pod outside the batch tier.

const (
	// peakMinutes is for how many whole minutes a peak is remembered.
	peakMinutes = 5
	// peakMarginPercent is added to a service's peak.
	peakMarginPercent = 15
	// Memory is lent while lendFreePercent of the node stay available, and taken back
	// below evictFreePercent. The gap keeps a new batch pod from being evicted at once.
	lendFreePercent, evictFreePercent = 15, 10
	// reclaimSteps is the resolution of the advertised amounts, which limits Node writes.
	reclaimSteps = 50
)

// peakWindow holds the highest sample of each recent minute.
type peakWindow [peakMinutes + 1]struct{ minute, peak int64 }

// record adds a sample taken at age, and returns the recent peak.
func (w *peakWindow) record(age time.Duration, used int64) (peak int64) {
	minute := int64(age / time.Minute)
	slot := &w[minute%int64(len(w))]
	if slot.minute != minute {
		slot.minute, slot.peak = minute, 0
	}
	slot.peak = max(slot.peak, used)
	for _, s := range w {
		if minute-s.minute <= peakMinutes {
			peak = max(peak, s.peak)
		}
	}
	return peak
}

// cpuAverage turns samples of any length into means over at least a fixed time. A shorter
// burst would inflate a peak, although CPU weights let it through without help.
type cpuAverage struct {
	sum, mean int64
	length    time.Duration
}

// record adds a sample, and returns the last complete mean.
func (a *cpuAverage) record(used int64, length, least time.Duration) int64 {
	a.sum, a.length = a.sum+used*length.Milliseconds(), a.length+length
	if a.length >= least {
		*a = cpuAverage{mean: a.sum / max(a.length.Milliseconds(), 1)}
	}
	return a.mean
}

// podLoad is what a pod requests and uses.
type podLoad struct {
	pod                   *corev1.Pod
	requested, used, peak int64
	// settled means that peak covers the warm-up time, with the present containers.
	settled bool
}

// nodeLoad is the demand for a resource on a node.
type nodeLoad struct {
	name        corev1.ResourceName
	allocatable int64
	// available is the memory that pods can still get. CPU has none.
	available       int64
	services, batch []podLoad
}

// computeReclaimable returns how much of the services' requests batch pods may use.
func (n nodeLoad) computeReclaimable() int64 {
	var requested, reclaimable int64
	for _, s := range n.services {
		expected := s.peak + s.peak*peakMarginPercent/100
		if !s.settled {
			expected = max(expected, s.requested)
		}
		requested, reclaimable = requested+s.requested, reclaimable+s.requested-expected
	}
	if n.name == corev1.ResourceMemory {
		// Allocatable includes what the system and other programs use.
		limit := n.available - n.allocatable*lendFreePercent/100
		for _, b := range n.batch {
			limit += b.used
		}
		reclaimable = min(reclaimable, limit-(n.allocatable-requested))
	}
	step := max(n.allocatable/reclaimSteps, 1)
	return max(reclaimable, 0) / step * step
}

// computeClaim returns what evicting a batch pod gives back. CPU time above its
// request does not count, because its weight already yields that.
func (n nodeLoad) computeClaim(b podLoad) int64 {
	if n.name == corev1.ResourceMemory {
		return max(b.requested, b.used)
	}
	return b.requested
}

// selectVictims returns the batch pods that hold what services need back: first those
// furthest above their request, then the youngest. It goes by present use and not by
// history, so that neither a restart of the agent nor an idle new service evicts any.
func (n nodeLoad) selectVictims() (victims []*corev1.Pod) {
	var requested, used, claimed int64
	for _, s := range n.services {
		requested, used = requested+s.requested, used+s.used
	}
	for _, b := range n.batch {
		claimed += n.computeClaim(b)
	}
	borrowed, excess, lacking := requested+claimed-n.allocatable, used+claimed-n.allocatable, int64(0)
	if n.name == corev1.ResourceMemory {
		lacking = n.allocatable*evictFreePercent/100 - n.available
	}
	for _, b := range slices.SortedFunc(slices.Values(n.batch), func(a, b podLoad) int {
		return cmp.Or(cmp.Compare(n.computeClaim(b)-b.requested, n.computeClaim(a)-a.requested),
			b.pod.CreationTimestamp.Compare(a.pod.CreationTimestamp.Time), cmp.Compare(a.pod.UID, b.pod.UID))
	}) {
		if claim := n.computeClaim(b); borrowed > 0 && (excess > 0 && claim > 0 || lacking > 0 && b.used > 0) {
			victims = append(victims, b.pod)
			borrowed, excess, lacking = borrowed-claim, excess-claim, lacking-b.used
		}
	}
	return victims
}
