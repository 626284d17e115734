package nodeagent

import "fmt"

// Bounds of the default reserve. The lower one fits a server, an agent and containerd.
const (
	minReservedMemory = 512 << 20
	maxReservedMemory = 2 << 30
)

// podMemoryLimiter is a runtime that can limit the memory of all its pods together.
type podMemoryLimiter interface {
	LimitPodMemory(bytes int64) error
}

// computeReservedMemory interprets Options.ReservedMemory for a machine.
func computeReservedMemory(option, capacity int64) (int64, error) {
	switch {
	case option < 0:
		return 0, nil
	case option >= capacity:
		return 0, fmt.Errorf("cannot reserve %dMi of this machine's %dMi of memory; lower --reserved-memory", option>>20, capacity>>20)
	case option > 0:
		return option, nil
	}

	reserved := min(max(capacity/10, minReservedMemory), maxReservedMemory, capacity/4)
	return reserved >> 20 << 20, nil
}

// reserveMemory keeps a part of the machine's memory from pods. Call it before register.
func (n *node) reserveMemory() error {
	host, err := inspect()
	if err != nil {
		return fmt.Errorf("inspect machine: %w", err)
	}
	n.reservedMemory, err = computeReservedMemory(n.o.ReservedMemory, host.memory)
	if err != nil {
		return err
	}

	limiter, ok := n.o.Runtime.(podMemoryLimiter)
	if !ok {
		return nil
	}

	// Evictions begin minFreeMemory below the limit, and should spare pods that fit.
	limit := host.memory - n.reservedMemory + min(minFreeMemory, n.reservedMemory/2)
	if err := limiter.LimitPodMemory(limit); err != nil {
		n.log.Warn("pods can use the memory that is reserved for the system", "error", err.Error())
	}
	return nil
}
