package containerd

// detachedGroup is the cgroup of the processes given to DetachProcess.
const detachedGroup = "detached"

// DetachProcess moves a process out of the agent's systemd service, so that it
// outlives the agent. Purge kills it.
func (r *Runtime) DetachProcess(pid int) error {
	return r.cgroup.Child(detachedGroup).MoveFromService(pid)
}
