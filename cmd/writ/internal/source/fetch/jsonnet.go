package fetch

import (
	"context"
	"io/fs"
	"path"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/jsonnet/bundler"
)

// installJsonnet runs jb install in a directory of s, unless its packages are as locked.
func (f *fetcher) installJsonnet(ctx context.Context, s *store, dir string) error {
	abs := filepath.Join(s.dir, dir)
	if f.installed[abs] {
		return nil
	}
	f.installed[abs] = true
	r := s.newReader()
	file, lock, vendor := path.Join(dir, bundler.FileName), path.Join(dir, bundler.LockName), path.Join(dir, bundler.VendorDir)
	pos := diag.Position{File: file}
	wanted, err := readJsonnetFile(r, file)
	if err != nil || len(wanted.Dependencies) == 0 {
		return err
	}
	installed, isOfGo := bundler.Installed(r, dir)
	if _, err := bundler.VerifyIn(s.root.FS(), dir); installed && err == nil {
		return nil
	} else if isOfGo {
		f.UI.Warnf("%s is Go's, so no Jsonnet packages were installed: run 'jb install --jsonnetpkg-home DIR', and name DIR with -J", vendor)
		return nil
	}
	for _, name := range []string{vendor, lock} { // jb writes to these, and empties vendor
		if info, err := s.root.Lstat(name); err == nil && info.Mode()&fs.ModeSymlink != 0 {
			return newError(pos, "remove the symlink, or run jb install yourself", "cannot install the packages: %s is a symlink", name)
		}
	}
	frozen := f.Locked || s.home != nil
	before, err := r.ReadFile(lock)
	if err != nil && frozen {
		return newError(pos, "run jb install, and commit the lock file", "the packages are not pinned: there is no %s", bundler.LockName)
	}
	_, err = runTool(ctx, abs, nil, "jb", "install")
	if after, _ := s.newReader().ReadFile(lock); frozen && !slices.Equal(before, after) {
		if err := s.writeFile(lock, before); err != nil { // verifying tells whether the change matters
			return err
		}
	}
	if err != nil {
		return describeFailure(pos, "the Jsonnet packages", err, "run 'jb install' in "+dir+" for details")
	}
	_, err = bundler.VerifyIn(s.root.FS(), dir)
	// jb's links to local packages may widen the module root, which rendering then checks.
	if errs := slices.DeleteFunc(diag.From(err), func(d diag.Diagnostic) bool { return d.Code == "LANG002" }); len(errs) > 0 {
		return errs
	}
	f.reportDownload("the packages of " + f.nameFile(s, pos))
	return nil
}

// nameFile returns a file of a store as the user knows it, also if it is in a checkout.
func (f *fetcher) nameFile(s *store, pos diag.Position) string {
	if s.home == nil {
		return locate.From(s.dir)(pos).File
	}
	return f.checkout.Name + ":" + locate.From(s.home.dir)(pos).File
}

func readJsonnetFile(r *lang.Reader, name string) (bundler.File, error) {
	data, err := r.ReadFile(name)
	if err != nil {
		return bundler.File{}, lang.Failure(diag.Position{}, name, err)
	}
	return bundler.Parse(name, data)
}
