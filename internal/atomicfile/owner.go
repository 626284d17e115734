package atomicfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/writ-dev/writ/internal/shellword"
)

// owner has IDs of -1 where they are unknown.
type owner struct{ uid, gid int }

// copyOwner gives f the owner and group of old, as far as the caller may.
func copyOwner(f *os.File, old fs.FileInfo) (keptGroup bool, err error) {
	want := readOwner(old)
	if want == (owner{-1, -1}) {
		return false, nil
	}
	if err = f.Chown(want.uid, want.gid); isRefused(err) {
		err = f.Chown(-1, want.gid)
	}
	if isRefused(err) {
		return false, nil
	}
	return want.gid >= 0, err
}

// isInheritable reports whether this process is root in another user's own directory.
func isInheritable(dir fs.FileInfo) bool {
	return os.Geteuid() == 0 && readOwner(dir).uid > 0 && dir.Mode()&0o002 == 0
}

func inheritOwner(f *os.File, dir fs.FileInfo) error {
	if !isInheritable(dir) {
		return nil
	}
	_, err := copyOwner(f, dir)
	return err
}

// InheritOwners applies Options.InheritOwner to all that root has created below dir.
// It is for files that a library creates.
func InheritOwners(dir string) error {
	if info, err := os.Stat(dir); err != nil || !isInheritable(info) {
		return nil
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	top, err := root.Stat(".")
	if err != nil || !isInheritable(top) {
		return err
	}
	want := readOwner(top)
	err = fs.WalkDir(root.FS(), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := root.Lstat(name)
		// A second link may be a file of root's elsewhere.
		if err != nil || readOwner(info).uid != 0 || !info.IsDir() && countLinks(info) > 1 {
			return err
		}
		if err := root.Lchown(name, want.uid, want.gid); !isRefused(err) {
			return err
		}
		return nil
	})
	if err == nil {
		err = SyncTree(dir)
	}
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("set the owner of files in %s: %w; run: chown -R %d:%d %s", dir, err, want.uid, want.gid, shellword.Quote(dir))
	}
	return nil
}
