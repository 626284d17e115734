package atomicfile

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

const maxLinks = 40

var errNotRegular = errors.New("not a regular file")

// fileSystem is an *os.Root or host.
type fileSystem interface {
	OpenRoot(name string) (*os.Root, error)
}

type host struct{}

func (host) OpenRoot(name string) (*os.Root, error) {
	// The entries of these directories stand for open files, not for names.
	if real, _ := filepath.EvalSymlinks(name); real == "/dev/fd" || strings.HasPrefix(real, "/proc/") && filepath.Base(real) == "fd" {
		return nil, errNotRegular
	}
	return os.OpenRoot(name)
}

// target is a name in an open directory.
type target struct {
	dir     *os.Root
	dirInfo fs.FileInfo
	name    string
	// old is nil if there is no file to replace.
	old fs.FileInfo
}

// openTarget follows symbolic links to the file to write, which need not exist.
func openTarget(fsys fileSystem, path string, o Options) (target, error) {
	var links []fs.FileInfo
	for range maxLinks {
		// Cleaning the path would change the meaning of ".." after a link.
		parent, name := filepath.Split(path)
		dir, err := fsys.OpenRoot(cmp.Or(parent, "."))
		if err != nil {
			return target{}, err
		}
		t := target{dir: dir, name: cmp.Or(name, ".")}
		if err = t.inspect(o); err == nil && (t.old == nil || t.old.Mode().IsRegular()) {
			if err = t.checkLinks(links); err == nil {
				return t, nil
			}
		}
		if err == nil {
			path, err = dir.Readlink(name)
		}
		_ = dir.Close()
		if err != nil {
			return target{}, err
		}
		if links = append(links, t.old); !filepath.IsAbs(path) {
			path = parent + path
		}
	}
	return target{}, syscall.ELOOP
}

// inspect sets dirInfo, and old to a regular file, a link to follow or nil.
func (t *target) inspect(o Options) (err error) {
	if t.dirInfo, err = t.dir.Stat("."); err != nil {
		return err
	}
	old, err := t.dir.Lstat(t.name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case o.Exclusive:
		return syscall.EEXIST
	case old.IsDir():
		return syscall.EISDIR
	case old.Mode().Type() == fs.ModeSymlink && o.ReplaceLink:
		return nil
	case old.Mode().Type()&^fs.ModeSymlink != 0:
		return errNotRegular
	case isPlanted(old, t.dirInfo) && (!old.Mode().IsRegular() || o.Mode&0o004 == 0):
		return errors.New("another user created it in a shared directory; remove it, or choose another name")
	}
	t.old = old
	return nil
}

// isPlanted applies the rule of Linux's protected_symlinks and protected_regular.
// Without it, any user could redirect another's write to /tmp, or receive a private file.
func isPlanted(file, dir fs.FileInfo) bool {
	uid := readOwner(file).uid
	return dir.Mode()&fs.ModeSticky != 0 && dir.Mode()&0o002 != 0 && uid != os.Geteuid() && uid != readOwner(dir).uid
}

// checkLinks keeps a user's links from directing root to the files of others.
func (t target) checkLinks(links []fs.FileInfo) error {
	for _, link := range links {
		uid := readOwner(link).uid
		if os.Geteuid() == 0 && uid > 0 && uid != readOwner(t.dirInfo).uid && (t.old == nil || uid != readOwner(t.old).uid) {
			return fmt.Errorf("a symbolic link of user %d leads to %s, which is not that user's; name the file itself", uid, filepath.Join(t.dir.Name(), t.name))
		}
	}
	return nil
}
