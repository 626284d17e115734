package apply

import (
	"fmt"
	"strings"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/cluster/object"
)

// Interruption is something that will be unavailable during an apply, in whatever order its
// changes are made.
type Interruption struct {
	// Key identifies the workload or the Service whose requests fail.
	Key object.Key `json:"key"`
	// Reason is one of the constants that start with Interruption.
	Reason string `json:"reason"`
	// Why explains the cause, and Hint how to avoid it.
	Why  string `json:"why"`
	Hint string `json:"hint"`
	// Workloads lists the workloads of the release that depend on it, directly or not.
	Workloads []object.Key `json:"workloads,omitempty"`
	// Hosts lists the public hosts that depend on it.
	Hosts []string `json:"hosts,omitempty"`
}

// The values of [Interruption.Reason].
const (
	// InterruptionRestart is the restart of an instance or a workload that has a single pod.
	InterruptionRestart = order.ReasonRestart
	// InterruptionNoOverlap means that the old and the new version cannot serve together.
	InterruptionNoOverlap = order.ReasonNoOverlap
	// InterruptionTargetPort is a change of a targetPort that not both versions have.
	InterruptionTargetPort = order.ReasonTargetPort
	// InterruptionPortName means that Kubernetes refuses connections while it learns a port's new name.
	InterruptionPortName = order.ReasonPortName
	// InterruptionReplaced means that an immutable field forces a replacement.
	InterruptionReplaced = order.ReasonReplaced
	// InterruptionRemoved is the removal of a Service, a port or all pods that are still called.
	InterruptionRemoved = order.ReasonRemoved
	// InterruptionRevoked is the end of an access that running pods have.
	InterruptionRevoked = order.ReasonRevoked
	// InterruptionNoReadinessCheck means that new pods get requests before they are known to listen.
	InterruptionNoReadinessCheck = order.ReasonNoReadiness
	// InterruptionNoDrain means that old pods stop while they still get requests.
	InterruptionNoDrain = order.ReasonNoDrain
	// InterruptionUnordered means that a wave, a cycle or the server forbids the safe order.
	InterruptionUnordered = order.ReasonUnordered
	// InterruptionUnknown means that an object of an unknown kind names a changing Service.
	InterruptionUnknown = order.ReasonUnknown
)

// String returns what is unavailable, and why.
func (i Interruption) String() string { return fmt.Sprintf("%s: %s", i.Key, i.Why) }

// DescribeDependents names the hosts and the workloads that depend on it, or returns "".
func (i Interruption) DescribeDependents() string {
	var parts []string
	for _, names := range [][]string{i.Hosts, formatKeys(i.Workloads)} {
		if len(names) > 0 {
			parts = append(parts, display.ListSome(names))
		}
	}
	return strings.Join(parts, "; ")
}

// ListDetails returns the clauses that follow [Interruption.String] in a plan: what depends on
// it, if anything does, and how to avoid it.
func (i Interruption) ListDetails() (details []string) {
	if dependents := i.DescribeDependents(); dependents != "" {
		details = append(details, "this affects "+dependents)
	}
	return append(details, "to avoid it: "+i.Hint)
}

func convertInterruptions(result order.Result) (interruptions []Interruption) {
	for _, i := range result.Interruptions {
		interruptions = append(interruptions, Interruption(i))
	}
	return interruptions
}
