package localcluster

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/internal/shellword"
)

// runDir holds the kubeconfig of one writ up and, without --data, its state.
type runDir struct {
	path string
	lock *os.File
	// namespace is that of the project's release, once it is known.
	namespace string
}

// openRunDir creates and locks the run directory of a project, and clears stale contents.
func openRunDir(project string) (*runDir, error) {
	base, err := host.StateDir()
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256([]byte(project))
	path := filepath.Join(base, "up", filepath.Base(project)+"-"+hex.EncodeToString(sum[:4]))
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, fmt.Errorf("create the state directory: %w", err)
	}
	lock, err := os.OpenFile(path+host.LockSuffix, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock the project: %w", err)
	}
	if err := lockRunDir(lock); err != nil {
		defer lock.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fmt.Errorf("%s is already up (process %s); stop that one first, or use 'writ apply %s' to change it",
				project, readLockHolder(lock), shellword.Quote(project))
		}
		return nil, fmt.Errorf("lock the project: %w", err)
	}
	return createRunDir(path, lock, project)
}

// openCommandRunDir is openRunDir for a run with a command. It takes the first numbered directory
// that no other run holds, in a place where other commands do not look for clusters.
func openCommandRunDir(project string) (*runDir, error) {
	base, err := host.StateDir()
	if err != nil {
		return nil, err
	}
	base = filepath.Join(base, "runs")
	if err := os.MkdirAll(base, 0o700); err != nil {
		return nil, fmt.Errorf("create the state directory: %w", err)
	}

	for number := 1; ; number++ {
		path := filepath.Join(base, strconv.Itoa(number))
		lock, err := os.OpenFile(path+host.LockSuffix, os.O_CREATE|os.O_RDWR, 0o600)
		if err != nil {
			return nil, fmt.Errorf("lock the run directory: %w", err)
		}

		err = unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil && !isRemoved(lock) {
			return createRunDir(path, lock, project)
		}
		lock.Close()
		if err != nil && !errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fmt.Errorf("lock the run directory: %w", err)
		}
	}
}

// isRemoved reports whether the previous holder of a lock has removed its file.
func isRemoved(lock *os.File) bool {
	var stat unix.Stat_t
	return unix.Fstat(int(lock.Fd()), &stat) == nil && stat.Nlink == 0
}

// createRunDir replaces whatever is at path, whose lock is held, with an empty run directory.
func createRunDir(path string, lock *os.File, project string) (*runDir, error) {
	if err := removeRunDir(path); err != nil {
		return nil, fmt.Errorf("clear the run directory: %w; remove %s as root", err, path)
	}
	if err := os.Mkdir(path, 0o700); err != nil {
		return nil, fmt.Errorf("create the run directory: %w", err)
	}
	if err := os.WriteFile(filepath.Join(path, host.ProjectName), []byte(host.ResolveDir(project)), 0o600); err != nil {
		return nil, fmt.Errorf("create the run directory: %w", err)
	}
	if err := lock.Truncate(0); err == nil {
		_, _ = lock.WriteAt([]byte(strconv.Itoa(os.Getpid())), 0)
	}
	return &runDir{path: path, lock: lock}, nil
}

// lockRunDir retries briefly, because other commands take the lock for a moment to see
// whether a cluster is running.
func lockRunDir(lock *os.File) (err error) {
	for range 10 {
		err = unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if !errors.Is(err, unix.EWOULDBLOCK) {
			break
		}
		time.Sleep(20 * time.Millisecond)
	}
	return err
}

func readLockHolder(lock *os.File) string {
	b := make([]byte, 16)
	n, _ := lock.ReadAt(b, 0)
	if n == 0 {
		return "unknown"
	}
	return string(b[:n])
}

func (d *runDir) close() error {
	err := removeRunDir(d.path)
	_ = os.Remove(d.path + host.LockSuffix)
	_ = d.lock.Close()
	return err
}

func (d *runDir) kubeconfig() string { return filepath.Join(d.path, host.KubeconfigName) }
