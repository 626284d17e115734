package fetch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"github.com/rogpeppe/go-internal/lockedfile"

	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/render"
)

// revisionsLock, in the working tree, pins what other Git revisions need and writ.lock lacks.
const revisionsLock = lockfile.Dir + "/revisions.lock"

// store is a module's lock file and downloads. No write leaves the module.
type store struct {
	dir  string
	root *os.Root
	lock *lockfile.File
	// home is the working tree's store if this one is in a checkout of a revision.
	home *store

	// tried has the requests that this run has dealt with.
	tried       map[lockfile.Request]bool
	usedCharts  map[lockfile.Request]bool
	usedModules map[string]bool
	// added has the pins that this run has added to writ.lock.
	added lockfile.File
	// isWhole says that everything in the module was loaded.
	isWhole bool
}

// openDir returns a store without its lock.
func openDir(dir string) (*store, error) {
	root, err := render.FindBoundary(dir).OpenDir(dir)
	if err != nil {
		return nil, fmt.Errorf("open the module root: %w", err)
	}
	return &store{dir: dir, root: root, tried: map[lockfile.Request]bool{}, usedCharts: map[lockfile.Request]bool{}, usedModules: map[string]bool{}}, nil
}

func (f *fetcher) openStore(dir string) (*store, error) {
	if s := f.stores[dir]; s != nil {
		return s, nil
	}
	s, err := openDir(dir)
	if err != nil {
		return nil, err
	}
	f.stores[dir] = s
	if f.checkout != nil {
		home := f.checkout.FindHome(dir)
		if s.home = f.stores[home]; s.home == nil {
			if s.home, err = openDir(home); err != nil {
				return nil, err
			}
			f.stores[home] = s.home
		}
		s.lock, err = lockfile.Read(s.newReader())
	} else {
		s.lock, err = lockfile.ReadFiles(s.newReader(), lockfile.Name)
	}
	return s, s.locate(err)
}

func (s *store) newReader() *lang.Reader { return lang.NewReader(lang.Program{FS: s.root.FS()}) }

// locate makes the positions in err relative to the working directory.
func (s *store) locate(err error) error { return locate.Error(err, s.dir) }

// makeDir creates a directory. If that is in .writ, it also makes Git ignore .writ.
func (s *store) makeDir(dir string) error {
	err := s.root.MkdirAll(dir, 0o777)
	if err == nil && locate.Within(lockfile.Dir, dir) {
		const ignore = lockfile.Dir + "/.gitignore"
		if _, err = s.root.Lstat(ignore); errors.Is(err, fs.ErrNotExist) {
			err = atomicfile.WriteFileIn(s.root, ignore, []byte("*\n"), atomicfile.Options{Mode: 0o666})
		}
	}
	return describeWriteError(dir, err)
}

func (s *store) writeFile(name string, data []byte) error {
	if err := s.makeDir(path.Dir(name)); err != nil {
		return err
	}
	return describeWriteError(name, atomicfile.WriteFileIn(s.root, name, data, atomicfile.Options{Mode: 0o666, ReplaceLink: name != lockfile.Name}))
}

func describeWriteError(name string, err error) error {
	if errors.Is(lang.WrapOutside(err), lang.ErrOutside) {
		return newError(diag.Position{}, "remove the symlink", "cannot write %s: a symlink leads out of the module root", name)
	} else if err != nil {
		return newError(diag.Position{}, "", "cannot write %s: %v", name, err)
	}
	return nil
}

func (s *store) writeLock(name string, lock *lockfile.File) error {
	text, err := lock.Encode()
	if err != nil {
		return err
	}
	if _, err := lockfile.Parse(name, text); err != nil {
		return fmt.Errorf("%s would be invalid, and is left as it was: %s", name, err.Error())
	}
	if old, err := s.newReader().ReadFile(name); err == nil && lang.IsSameText(old, text) {
		return nil
	}
	return s.writeFile(name, text)
}

// pin changes the lock and writes it. The writ.lock of a revision stays as it is.
func (s *store) pin(change func(*lockfile.File)) error {
	change(s.lock)
	if s.home == nil {
		return s.updateLock(lockfile.Name, change)
	}
	if err := s.home.updateLock(revisionsLock, change); err != nil {
		return s.home.locate(err)
	}
	return s.writeLock(lockfile.Fallback, s.lock)
}

// addPin is pin for a change that adds an entry.
func (s *store) addPin(add func(*lockfile.File)) error {
	if s.home == nil {
		add(&s.added)
	}
	return s.pin(add)
}

// findLocalPin returns the pin that an earlier check or review has made outside of writ.lock.
func (s *store) findLocalPin(request lockfile.Request) (lockfile.Chart, bool) {
	lock, err := lockfile.ReadFiles(s.newReader(), revisionsLock)
	if err != nil { // pinLocally reports it
		return lockfile.Chart{}, false
	}
	return lock.GetChart(request)
}

// pinLocally pins a chart for the working tree and for other revisions, and leaves writ.lock as it is.
func (s *store) pinLocally(c lockfile.Chart) error {
	setChart := func(lock *lockfile.File) { lock.SetChart(c) }
	if err := s.updateLock(revisionsLock, setChart); err != nil {
		return err
	}
	return s.updateLock(lockfile.Fallback, setChart)
}

// updateLock changes the current content of a lock file, which another fetch may have written.
func (s *store) updateLock(name string, change func(*lockfile.File)) error {
	release, err := s.acquireMutex()
	if err != nil {
		return err
	}
	defer release()

	current, err := lockfile.ReadFiles(s.newReader(), name)
	if err != nil {
		return err
	}

	change(current)
	return s.writeLock(name, current)
}

// acquireMutex waits until no other process updates the module's lock files.
func (s *store) acquireMutex() (release func(), _ error) {
	const name = lockfile.Dir + "/fetch.mutex"
	if err := s.makeDir(lockfile.Dir); err != nil {
		return nil, err
	}

	// Unlike lockedfile, the root refuses a symlink that leaves the module.
	file, err := s.root.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o666)
	if err != nil {
		return nil, describeWriteError(name, err)
	}
	file.Close()

	release, err = lockedfile.MutexAt(filepath.Join(s.dir, name)).Lock()
	return release, describeWriteError(name, err)
}

// readArchive returns a chart's archive if it is present and intact.
func (s *store) readArchive(c lockfile.Chart) ([]byte, bool) {
	data, err := s.newReader().ReadFile(c.Path())
	return data, err == nil && lockfile.DigestArchive(data) == c.Digest
}

func (s *store) writeArchive(c lockfile.Chart, data []byte) error {
	if s.home != nil {
		if err := s.home.writeFile(c.Path(), data); err != nil {
			return err
		}
	}
	return s.writeFile(c.Path(), data)
}

// Share gives the module at dir, in a checkout of a revision, the downloads of the working
// tree's module at home, and that module's pins for what its own lock file lacks. It
// replaces the pins of earlier calls.
func Share(home, dir string) error {
	from, err := openDir(home)
	if err != nil {
		return err
	}
	defer from.root.Close()
	to, err := openDir(dir)
	if err != nil {
		return err
	}
	defer to.root.Close()
	fallback, err := lockfile.ReadFiles(from.newReader(), lockfile.Name, revisionsLock)
	if err != nil {
		return from.locate(err)
	}
	if _, err := to.root.Lstat(lockfile.Fallback); err == nil || len(fallback.Charts)+len(fallback.Modules) > 0 {
		if err := to.writeLock(lockfile.Fallback, fallback); err != nil {
			return err
		}
	}
	lock, err := lockfile.Read(to.newReader())
	if err != nil {
		return nil // rendering reports it, if the revision needs its lock
	}
	for _, c := range lock.Charts {
		if _, ok := to.readArchive(c); ok {
			continue
		}
		if data, ok := from.readArchive(c); ok {
			if err := to.writeArchive(c, data); err != nil {
				return err
			}
		}
	}
	for _, m := range lock.Modules {
		if dir := m.Dir(lockfile.ModuleDir); m.Verify(to.newReader(), dir) != nil && m.Verify(from.newReader(), dir) == nil {
			if err := to.copyTree(from.newReader(), dir, dir); err != nil {
				return err
			}
		}
	}
	return nil
}
