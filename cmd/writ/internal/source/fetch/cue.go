package fetch

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
	"github.com/writ-dev/writ/lang/lockfile"
)

// moduleCache is a directory of a store, in the layout of CUE_CACHE_DIR.
type moduleCache struct {
	*store
	path string
}

// fetchModules gets the dependencies of the CUE module at the root of pins.
func (f *fetcher) fetchModules(ctx context.Context, pins *store, cache moduleCache) {
	modules, err := cue.ListModules(pins.root.FS(), ".")
	f.fail(pins, err)
	for _, m := range modules {
		pins.usedModules[m.String()] = true
		key := lockfile.Request{Repository: filepath.Join(cache.dir, cache.path), Name: m.Path, Constraint: m.Version}
		if !pins.tried[key] && ctx.Err() == nil {
			pins.tried[key] = true
			f.fail(pins, f.fetchModule(ctx, pins, cache, m))
		}
	}
}

func (f *fetcher) fetchModule(ctx context.Context, pins *store, cache moduleCache, m lockfile.Module) (err error) {
	what, target := "the module "+m.String(), m.Dir(cache.path)
	pinned, isPinned := pins.lock.GetModule(m)
	pin := func() error { return pins.addPin(func(lock *lockfile.File) { lock.SetModule(m) }) }
	m.Digest, err = lockfile.DigestTree(cache.newReader(), target)
	switch {
	case isPinned && err == nil && m.Digest == pinned.Digest:
		return nil
	case !isPinned && f.Locked:
		return newUnpinnedError(m.Pos, what)
	case !isPinned && err == nil && cache.path != lockfile.ModuleDir: // the user has put it there
		return pin()
	}
	temporary, err := os.MkdirTemp("", "writ-fetch-")
	if err != nil {
		return err
	}
	defer host.RemoveTree(temporary)
	if err := downloadModule(ctx, temporary, m); err != nil {
		return describeFailure(m.Pos, what, err, "check the version and CUE_REGISTRY; for a private registry, run 'cue login' first")
	}
	downloaded := lang.NewReader(lang.Program{FS: os.DirFS(temporary)})
	if m.Digest, err = lockfile.DigestTree(downloaded, m.Dir(".")); err != nil {
		return newError(m.Pos, "copy the packages that you need to cue.mod/pkg", "cannot use %s: %v", what, err)
	} else if isPinned && m.Digest != pinned.Digest {
		return newMismatchError(m.Pos, pinned.Pos, what, m.Digest, pinned.Digest)
	}
	if err = cache.copyTree(downloaded, m.Dir("."), target); err == nil && !isPinned {
		err = pin()
	}
	if err == nil {
		f.reportDownload(m.String())
	}
	return err
}

// downloadModule makes cue extract a module into the cache dir. cue has no command for
// that, and cue mod tidy rewrites module.cue. So this asks for a package of the module,
// and ignores the error that there is none.
func downloadModule(ctx context.Context, dir string, m lockfile.Module) error {
	_, err := runTool(ctx, dir, []string{"CUE_CACHE_DIR=" + dir}, "cue", "eval", "--", m.Path+"@"+m.Version+":writ_fetch")
	extracted := filepath.Join(dir, m.Dir("."))
	if _, missing := os.Stat(extracted); missing != nil {
		return cmp.Or(err, missing)
	} else if _, complete := os.Stat(extracted + ".partial"); complete == nil {
		return cmp.Or(err, errors.New("cue did not extract all of it"))
	}
	return nil
}

// copyTree replaces the directory to with the files below from, which appear at once.
func (s *store) copyTree(r *lang.Reader, from, to string) error {
	if err := s.makeDir(path.Dir(to)); err != nil {
		return err
	}
	temporary := path.Join(path.Dir(to), ".new-"+rand.Text())
	defer host.RemoveTreeIn(s.root, temporary)
	err := r.WalkFiles(from, func(name string, data []byte) error {
		name = path.Join(temporary, strings.TrimPrefix(name, from+"/"))
		if err := s.root.MkdirAll(path.Dir(name), 0o777); err != nil {
			return err
		}
		return s.root.WriteFile(name, data, 0o666) // not synced: readers verify the digest
	})
	if err == nil {
		_ = host.RemoveTreeIn(s.root, to)
		err = s.root.Rename(temporary, to)
	}
	return describeWriteError(to, err)
}
