package consensus

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/internal/atomicfile"
)

// dirFormat is the version of everything in a data directory: the log, its
// entries and the snapshots.
const dirFormat = 1

// Format is the version of the entries and snapshots that this server reads and
// writes. Members must agree on it.
const Format = dirFormat

// directory is an open data directory:
//
//	lock       held while open
//	version    "writ data N", N being dirFormat; written first
//	member     this server's identity, made once
//	joined     present if the server joined an existing cluster
//	sealed     the key that everything is sealed with, if any
//	acknowledged  how far the log must reach
//	wal/       the log
//	snapshots/ the snapshots
type directory struct {
	path   string
	member string
	lock   *os.File
}

func openDirectory(path string) (*directory, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("open data directory: %w", err)
	}
	if err := makeDir(path); err != nil {
		return nil, err
	}
	lock, err := lockFile(filepath.Join(path, "lock"))
	if errors.Is(err, errLocked) {
		return nil, fmt.Errorf("open data directory %s: it is in use by another server; stop that one or choose another directory", path)
	}
	if err != nil {
		return nil, fmt.Errorf("lock data directory %s: %w", path, err)
	}
	atomicfile.RemoveLeftovers(path)
	d := &directory{path: path, lock: lock}
	if err := d.load(); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// load reads the version and the member, or makes them in a new directory.
func (d *directory) load() error {
	version, err := os.ReadFile(d.file("version"))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if _, err := os.Stat(d.file("wal")); err == nil {
			return fmt.Errorf("open data directory %s: it holds a log but no version file; restore the file from a backup", d.path)
		}
		if err := d.write("version", fmt.Sprintf("writ data %d\n", dirFormat)); err != nil {
			return err
		}
	case err != nil:
		return fmt.Errorf("open data directory: %w", err)
	default:
		if err := d.checkVersion(string(version)); err != nil {
			return err
		}
	}
	member, err := os.ReadFile(d.file("member"))
	switch {
	case err == nil && len(member) > 0:
		d.member = strings.TrimSpace(string(member))
		return nil
	case err == nil || !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("read member identity in %s: %w", d.path, cmpError(err))
	}
	if _, err := os.Stat(d.file("wal")); err == nil {
		return fmt.Errorf("open data directory %s: it holds a log but no member file; restore the file from a backup", d.path)
	}
	d.member = rand.Text()
	return d.write("member", d.member+"\n")
}

func cmpError(err error) error {
	if err == nil {
		return errors.New("the file is empty")
	}
	return err
}

func (d *directory) checkVersion(text string) error {
	number, ok := strings.CutPrefix(strings.TrimSpace(text), "writ data ")
	got, err := strconv.Atoi(number)
	if !ok || err != nil {
		return fmt.Errorf("open data directory %s: the version file contains %q: not a Writ data directory", d.path, strings.TrimSpace(text))
	}
	if got != dirFormat {
		return fmt.Errorf("open data directory %s: %w: it has data version %d, this writ reads version %d; run the writ that wrote it, or choose another directory", d.path, store.ErrUnknownFormat, got, dirFormat)
	}
	return nil
}

func (d *directory) file(name string) string { return filepath.Join(d.path, name) }

// write makes a small file that is complete or absent after a power cut.
func (d *directory) write(name, content string) error {
	return atomicfile.WriteFile(d.file(name), []byte(content), atomicfile.Options{Mode: 0o600, InheritOwner: true})
}

// Close gives the files that Raft created as root to the directory's owner, and
// releases the lock.
func (d *directory) Close() error {
	return errors.Join(atomicfile.InheritOwners(d.path), d.lock.Close())
}

// checkFree refuses when less than reserve bytes are free.
func (d *directory) checkFree(reserve uint64) error {
	free, err := freeSpace(d.path)
	if err != nil {
		return fmt.Errorf("measure free space of %s: %w", d.path, err)
	}
	if free < reserve {
		return fmt.Errorf("%w: the disk of %s has %d MiB free, below the minimum of %d MiB; free some space", store.ErrNoSpace, d.path, free>>20, reserve>>20)
	}
	return nil
}

// describeFree is a note for the error of a failed write.
func (d *directory) describeFree() string {
	free, err := freeSpace(d.path)
	if err != nil {
		return "free space unknown"
	}
	return fmt.Sprintf("%d KiB free", free>>10)
}

// makeDir makes path and its parents, each durable in its own parent.
func makeDir(path string) error {
	if err := atomicfile.MkdirAll(path, atomicfile.Options{Mode: 0o700, InheritOwner: true}); err != nil {
		return fmt.Errorf("create directory: %w", err)
	}
	return nil
}
