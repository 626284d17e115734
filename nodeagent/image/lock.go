package image

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/sleep"
)

type lockMode int

const (
	shared lockMode = iota
	exclusive
)

var errLocked = errors.New("locked by another process")

// tryLock locks a file, creating it if needed. The holder of an exclusive lock
// may delete the file. The kernel releases the lock when the process dies.
func tryLock(path string, mode lockMode) (unlock func(), err error) {
	file, err := atomicfile.OpenLockFile(path, storeFile)
	if err != nil {
		return nil, err
	}
	opened, err := file.Stat()
	if err == nil {
		err = tryLockFile(file, mode)
	}
	if err != nil {
		file.Close()
		return nil, err
	}
	if current, err := os.Stat(path); err != nil || !os.SameFile(opened, current) {
		unlockFile(file)
		return nil, errLocked // The previous holder deleted it.
	}
	return func() { unlockFile(file) }, nil
}

// waitLock polls, because a blocking file lock cannot be cancelled.
func waitLock(ctx context.Context, path string, mode lockMode) (unlock func(), err error) {
	pause := sleep.NewBackoff(time.Millisecond, 16*time.Millisecond)
	for {
		if unlock, err = tryLock(path, mode); !errors.Is(err, errLocked) {
			return unlock, err
		}
		if !pause.Wait(ctx) {
			return nil, context.Cause(ctx)
		}
	}
}

// lock takes the store for a change of its index.
func (s *Store) lock() (unlock func(), err error) {
	s.mu.Lock()
	release, err := waitLock(context.Background(), filepath.Join(s.dir, "lock"), exclusive)
	if err != nil {
		s.mu.Unlock()
		return nil, fmt.Errorf("lock image store %s: %w", s.dir, err)
	}
	return func() {
		release()
		s.mu.Unlock()
	}, nil
}

// lockTask lets one caller at a time, in any process, do the named work.
func (s *Store) lockTask(ctx context.Context, task string) (unlock func(), err error) {
	path := filepath.Join(s.dir, "locks", task)
	release, err := waitLock(ctx, path, exclusive)
	if err != nil {
		return nil, err
	}
	return func() {
		_ = os.Remove(path) // A leftover is reused.
		release()
	}, nil
}

// leasePath is the file on which every user of an image holds a shared lock.
// Its modification time is the image's last use.
func (s *Store) leasePath(hex string) string { return filepath.Join(s.dir, "locks", "image-"+hex) }

// leaseImage protects an image from garbage collection until release is called.
func (s *Store) leaseImage(ctx context.Context, hex string) (release func(), err error) {
	path := s.leasePath(hex)
	unlock, err := waitLock(ctx, path, shared)
	if err != nil {
		return nil, err
	}
	// A missed update only makes the image eligible for collection sooner.
	touch := func() { _ = os.Chtimes(path, time.Time{}, time.Now()) }
	touch()
	return func() {
		touch()
		unlock()
	}, nil
}

// makeTaskDir makes an empty private directory for the holder of lockTask,
// replacing what an interrupted attempt left.
func (s *Store) makeTaskDir(task string) (string, error) {
	dir := filepath.Join(s.dir, "tmp", task)
	if err := os.RemoveAll(dir); err != nil {
		return "", err
	}
	return dir, atomicfile.Mkdir(dir, atomicfile.Options{Mode: 0o700, InheritOwner: true, NoSync: true})
}

// HoldLayer protects one of a Rootfs's Layers as Acquire does, for a process that
// takes over a running container. The image need no longer have a name.
func HoldLayer(ctx context.Context, layer string) (release func(), err error) {
	hex, ok := parseTreeName(filepath.Base(layer))
	if !ok {
		return nil, fmt.Errorf("%s is not an unpacked image", layer)
	}
	s := Store{dir: filepath.Dir(filepath.Dir(layer))}
	return s.leaseImage(ctx, hex)
}

// parseTreeName returns the manifest digest, or the key of a base, in the name of a directory of rootfs/.
func parseTreeName(name string) (hex string, ok bool) {
	rest, ok := strings.CutPrefix(name, treePrefix)
	hex, _, _ = strings.Cut(rest, "-")
	return hex, ok
}
