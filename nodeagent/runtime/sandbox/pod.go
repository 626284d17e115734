//go:build linux

package sandbox

import (
	"errors"
	"fmt"
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/nodeagent/runtime"
	"github.com/writ-dev/writ/nodeagent/runtime/internal/setup"
)

// namespaces are those that the containers of a pod share.
const namespaces = unix.CLONE_NEWNET | unix.CLONE_NEWIPC | unix.CLONE_NEWUTS

// pod is a sandbox: a thread in its own namespaces that forks what is to run
// in them. The kernel kills a container when the thread that forked it ends,
// so the thread lives as long as the pod.
type pod struct {
	id, hostname, dir string
	// netNS, labels and procDir, the thread's directory in /proc, are set before
	// ready closes.
	netNS   int
	procDir string
	// work is done by the thread, one at a time.
	work chan func()
	// ready closes when start is over, quit ends the thread, ended tells that
	// it has.
	ready, quit, ended chan struct{}
	// closing is guarded by Runtime.mu: no container may be added.
	closing bool
	once    sync.Once
	standby standby
}

// start makes the namespaces and leaves the thread waiting for work.
func (p *pod) start(c runtime.SandboxConfig) error {
	if err := os.MkdirAll(p.dir, 0o755); err != nil {
		return err
	}
	if err := setup.WriteEtcFiles(p.dir, c); err != nil {
		return errors.Join(err, os.RemoveAll(p.dir))
	}
	var options runtime.SandboxOptions
	if c.Options != nil {
		options = *c.Options
	}
	result := make(chan error)
	setup.OnThread(func() {
		defer close(p.ended)
		err := p.enter(options.Sysctls)
		result <- err
		if err != nil {
			return
		}
		for {
			select {
			case f := <-p.work:
				f()
			case <-p.quit:
				return
			}
		}
	})
	if err := <-result; err != nil {
		return errors.Join(err, os.RemoveAll(p.dir))
	}
	return nil
}

// enter runs on the pod's thread.
func (p *pod) enter(sysctls map[string]string) error {
	if err := unix.Unshare(namespaces | unix.CLONE_NEWNS); err != nil {
		return fmt.Errorf("create namespaces: %w", err)
	}
	if err := unix.Sethostname([]byte(p.hostname)); err != nil {
		return fmt.Errorf("set hostname: %w", err)
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return fmt.Errorf("make mounts private: %w", err)
	}
	if _, err := p.mountMemory("shm", setup.ShmSize, 0o1777); err != nil {
		return err
	}
	if err := setup.SetSysctls(sysctls); err != nil {
		return err
	}
	thread, err := os.Readlink("/proc/thread-self")
	if err != nil {
		return err
	}
	p.procDir = "/proc/" + thread
	fd, err := unix.Open("/proc/thread-self/ns/net", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open network namespace: %w", err)
	}
	p.netNS = fd
	return nil
}

// do runs f on the pod's thread. It reports false if the thread has ended.
func (p *pod) do(f func()) bool {
	done := make(chan struct{})
	select {
	case p.work <- func() { f(); close(done) }:
		<-done
		return true
	case <-p.ended:
		return false
	}
}

// stop ends the thread and frees the pod, once. The containers are gone.
func (p *pod) stop() error {
	var err error
	p.once.Do(func() {
		p.standby.discard()
		close(p.quit)
		<-p.ended
		if p.netNS >= 0 {
			err = unix.Close(p.netNS)
		}
		err = errors.Join(err, os.RemoveAll(p.dir))
	})
	return err
}
