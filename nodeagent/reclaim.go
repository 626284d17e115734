package nodeagent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"
	resourcehelper "k8s.io/component-helpers/resource"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

const (
	// reclaimPeriod is the time between samples on a node with batch pods.
	reclaimPeriod = time.Second
	// defaultWarmUp is how long a service counts with its request after a container
	// starts. It is also the least time between increases of the amounts.
	defaultWarmUp = time.Minute
	// warmUpSamples is the number of samples per warm-up on a node without batch pods.
	// CPU is averaged over the same time on all nodes.
	warmUpSamples = 6
	// maxSampleAge is when usage becomes stale.
	maxSampleAge = 30 * time.Second
	// cpuPatience lets a burst of CPU pass without evictions; weights protect the services.
	cpuPatience = 10 * time.Second
)

// reclaimOffer is what a sample found reclaimable, in millicores and bytes.
type reclaimOffer struct {
	at          time.Time
	cpu, memory int64
}

func (o reclaimOffer) listResources() corev1.ResourceList {
	return corev1.ResourceList{
		api.ResourceReclaimableCPU:    *resource.NewMilliQuantity(o.cpu, resource.DecimalSI),
		api.ResourceReclaimableMemory: *resource.NewQuantity(o.memory>>20<<20, resource.BinarySI),
	}
}

// podHistory is what the reclaimer remembers of a pod.
type podHistory struct {
	cpu, memory peakWindow
	cpuMean     cpuAverage
	// containers are the IDs of those that were measured, and since is when they last changed.
	containers     []string
	created, since time.Time
	// evicted is set before the pod's status says so.
	evicted bool
}

// reclaimer lends batch pods what services request and do not use, and evicts them
// when the services need it back.
type reclaimer struct {
	a      *agent
	warmUp time.Duration
	offer  atomic.Pointer[reclaimOffer]

	// The rest belongs to run.
	history map[types.UID]*podHistory
	// cpuShortSince is zero while services have the CPU that they need.
	cpuShortSince time.Time
}

func newReclaimer(a *agent) *reclaimer {
	r := &reclaimer{a: a, warmUp: cmp.Or(a.o.reclaimWarmUp, defaultWarmUp)}
	r.offer.Store(&reclaimOffer{})
	return r
}

func (r *reclaimer) run(ctx context.Context) {
	durable, ok := r.a.o.Runtime.(runtime.Durable)
	if !ok {
		return
	}
	// Neither an unreachable server nor a slow eviction may delay the next sample.
	var group sync.WaitGroup
	defer group.Wait()
	group.Go(func() { r.advertise(ctx) })
	// Sharing the agent's meter would shorten the window of the metrics API.
	m := &meter{machine: inspectUsage, containers: r.a.o.Runtime.Usage}
	for ; ctx.Err() == nil; sleep.For(ctx, reclaimPeriod) {
		pods := r.a.pods.listAdmitted()
		if !slices.ContainsFunc(pods, api.IsBatch) && time.Since(r.offer.Load().at) < r.warmUp/warmUpSamples {
			continue
		}
		sample, err := m.read(ctx)
		if err != nil {
			r.a.log.Debug("measure reclaimable resources", "error", err.Error())
			continue
		}
		cpu, memory := r.recordSample(pods, sample)
		allocatable := r.a.node.latest.Load().Status.Allocatable
		cpu.allocatable, memory.allocatable = allocatable.Cpu().MilliValue(), allocatable.Memory().Value()
		capacity := r.a.node.allocatable.Load().Memory().Value() + r.a.node.reservedMemory
		memory.available = min(capacity-sample.machine.Memory().Value(), durable.MemoryHeadroom())
		r.offer.Store(&reclaimOffer{sample.at, cpu.computeReclaimable(), memory.computeReclaimable()})
		scarce, victims := r.chooseEvictions(cpu, memory, sample.at)
		for _, p := range victims {
			r.history[p.UID].evicted = true
			group.Go(func() {
				r.a.pods.evict(ctx, p, fmt.Sprintf("services needed the %s that this batch pod had borrowed", scarce))
			})
		}
	}
}

// recordSample updates the history, and returns the loads of the pods.
func (r *reclaimer) recordSample(pods []*corev1.Pod, sample *metered) (cpu, memory nodeLoad) {
	cpu.name, memory.name = corev1.ResourceCPU, corev1.ResourceMemory
	stale, known := sample.at.Sub(r.offer.Load().at) > maxSampleAge, r.history
	r.history = make(map[types.UID]*podHistory, len(pods))
	for _, p := range pods {
		h := known[p.UID]
		if h == nil {
			h = &podHistory{created: sample.at, since: sample.at}
		}
		if r.history[p.UID] = h; h.evicted {
			continue
		}
		requests := resourcehelper.PodRequests(p, resourcehelper.PodResourcesOptions{})
		c, m := podLoad{pod: p, requested: requests.Cpu().MilliValue()}, podLoad{pod: p, requested: requests.Memory().Value()}
		var measured []string
		for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
			if u, ok := sample.containers[getContainerID(s)]; ok {
				measured, c.used, m.used = append(measured, s.ContainerID), c.used+u.Cpu().MilliValue(), m.used+u.Memory().Value()
			}
		}
		// The pod's cgroup also has memory volumes that an earlier container filled.
		if durable, ok := r.a.o.Runtime.(runtime.Durable); ok && slices.ContainsFunc(p.Spec.Volumes, isMemoryVolume) {
			m.used = max(m.used, durable.SandboxMemory(string(p.UID)))
		}
		running := p.Status.Phase == corev1.PodRunning && len(measured) == len(podstate.LongRunningContainers(&p.Spec))
		if stale || !running || !slices.Equal(measured, h.containers) {
			h.containers, h.since = measured, sample.at
		}
		age, settled := sample.at.Sub(h.created), sample.at.Sub(h.since) >= r.warmUp
		window := sample.window
		if started := p.Status.StartTime; started != nil { // a new container's rate covers only its own life
			window = max(0, min(window, sample.at.Sub(started.Time)))
		}
		c.peak, c.settled = h.cpu.record(age, h.cpuMean.record(c.used, window, r.warmUp/warmUpSamples)), settled
		m.peak, m.settled = h.memory.record(age, m.used), settled
		if api.IsBatch(p) {
			cpu.batch, memory.batch = append(cpu.batch, c), append(memory.batch, m)
		} else {
			cpu.services, memory.services = append(cpu.services, c), append(memory.services, m)
		}
	}
	return cpu, memory
}

func isMemoryVolume(v corev1.Volume) bool {
	return v.EmptyDir != nil && v.EmptyDir.Medium == corev1.StorageMediumMemory
}

// chooseEvictions takes memory back at once, and CPU after cpuPatience.
func (r *reclaimer) chooseEvictions(cpu, memory nodeLoad, now time.Time) (corev1.ResourceName, []*corev1.Pod) {
	if victims := memory.selectVictims(); len(victims) > 0 {
		return memory.name, victims
	}
	switch victims := cpu.selectVictims(); {
	case len(victims) > 0 && r.cpuShortSince.IsZero():
		r.cpuShortSince = now
	case len(victims) == 0 || now.Sub(r.cpuShortSince) >= cpuPatience:
		r.cpuShortSince = time.Time{}
		return cpu.name, victims
	}
	return "", nil
}

// advertise keeps the reclaimable amounts in the Node's status.
func (r *reclaimer) advertise(ctx context.Context) {
	// Decreases do not set raisedAt, or those of one resource could hold back the other.
	var raisedAt time.Time
	for ; ctx.Err() == nil; sleep.For(ctx, reclaimPeriod) {
		offer := *r.offer.Load()
		if time.Since(offer.at) > maxSampleAge || r.a.pods.pressure.has(corev1.NodeMemoryPressure) {
			offer = reclaimOffer{}
		}
		live := r.a.node.latest.Load()
		changes, rises := listOfferChanges(live.Status.Allocatable, offer, time.Since(raisedAt) >= r.warmUp)
		if len(changes) == 0 {
			continue
		}
		if err := r.writeAllocatable(ctx, live.DeepCopy(), changes); err != nil {
			r.a.log.Debug("write reclaimable resources", "error", err.Error())
			continue // The next heartbeat resolves a write conflict.
		}
		if rises {
			raisedAt = time.Now()
		}
	}
}

// listOfferChanges returns the amounts to write: all that fall or are missing, and
// those that rise if mayRise is set.
func listOfferChanges(advertised corev1.ResourceList, offer reclaimOffer, mayRise bool) (changes corev1.ResourceList, rises bool) {
	changes = corev1.ResourceList{}
	for name, want := range offer.listResources() {
		have, ok := advertised[name]
		if order := want.Cmp(have); !ok || order < 0 || order > 0 && mayRise {
			changes[name], rises = want, rises || order > 0
		}
	}
	return changes, rises
}

func (r *reclaimer) writeAllocatable(ctx context.Context, n *corev1.Node, changes corev1.ResourceList) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	n.Status.Allocatable = mergeResources(n.Status.Allocatable, changes)
	o, err := api.Encode(api.Node, n)
	if err == nil {
		_, err = r.a.o.Client.UpdateStatus(ctx, o)
	}
	if err == nil {
		_, err = r.a.node.refresh(ctx)
	}
	return err
}

// mergeResources returns a new list, in which changes replace the amounts of base.
func mergeResources(base, changes corev1.ResourceList) corev1.ResourceList {
	merged := corev1.ResourceList{}
	maps.Copy(merged, base)
	maps.Copy(merged, changes)
	return merged
}
