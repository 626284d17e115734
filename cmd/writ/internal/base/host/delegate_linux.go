package host

import (
	"fmt"
	"os"
	"os/exec"
)

// StartBuildWorker starts a process that builds Dockerfiles for the next child process, which
// calls InheritBuildDelegate. Their socket has no name, so no other process can connect to it.
// stop cancels a running build and waits for its clean-up.
func StartBuildWorker() (stop func(), err error) {
	workerEnd, childEnd, err := NewSocketPair()
	if err != nil {
		return nil, fmt.Errorf("create a socket for builds: %w", err)
	}
	defer workerEnd.Close()
	defer childEnd.Close()

	worker := exec.Command("/proc/self/exe", BuildWorkerArgument)
	worker.Args[0] = os.Args[0]
	worker.Stdin = workerEnd
	worker.Stdout = os.Stdout // a build omits the files that the output is redirected to
	worker.Stderr = os.Stderr
	if err := worker.Start(); err != nil {
		return nil, fmt.Errorf("start the build worker: %w", err)
	}

	release, err := BuildSocket.Share(childEnd)
	if err != nil {
		_ = worker.Process.Kill()
		_ = worker.Wait()
		return nil, fmt.Errorf("create a socket for builds: %w", err)
	}

	return func() {
		release()
		_ = worker.Wait() // the child has reported any failure
	}, nil
}

// InheritBuildDelegate connects to the build worker that the parent has started, or returns nil.
// Call it before starting any process, above all a container, which would inherit the socket.
func InheritBuildDelegate() *BuildDelegate {
	socket := BuildSocket.Inherit()
	if socket == nil {
		return nil
	}
	return newBuildDelegate(socket)
}
