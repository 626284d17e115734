// Package pod runs one pod: sandbox, network, containers in order, probes,
// restarts, and the end. Each pod has a Worker, and one goroutine owns its
// state; everything slow happens beside it and comes back as a message.
//
// What to do next is decided by a machine that has no clock and does no I/O
// (machine.go, step.go): given what happened and the time, it names the
// actions. The Worker performs them (worker.go, container.go).
//
// Invariants: no container starts before the sandbox is attached to the
// network and the pod's grants are enforced (Worker.Granted); the containers of
// a deleted pod are not asked to end before nobody is sent to them any more, for
// which half of the grace period is there at most; init containers run in order,
// beside the sidecars before them; sidecars stop last, in reverse order; the
// directory of a claim is never removed;
// a pod that ended never starts again; Run returns only when nothing of
// the pod is left running.
package pod
