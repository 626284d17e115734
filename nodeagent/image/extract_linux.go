package image

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	ctrarchive "github.com/containerd/containerd/v2/pkg/archive"
	ctrfs "github.com/containerd/continuity/fs"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/hostcheck"
	"github.com/writ-dev/writ/internal/imagearchive"
)

// Whiteout file names of the OCI image spec.
const whiteoutPrefix, whiteoutOpaque = ".wh.", ".wh..wh..opq"

// layerApplier adapts the entries of one layer for containerd's extraction.
type layerApplier struct {
	root    string
	entries int
	// isShared says that the files of lower layers are hard links into other trees.
	isShared bool
	// current is the name of the entry being applied, for errors.
	current string
	// written holds this layer's paths and their parents.
	written map[string]bool
	// owners caches canChown.
	owners map[[2]int]bool
}

// applyLayer applies a layer to dir, which holds the layers below it. Links
// are resolved as if dir were the root directory. If isShared is set, a
// layer that would change a lower file in place fails with errCannotShare.
func applyLayer(ctx context.Context, r io.Reader, dir string, isShared bool) error {
	a := &layerApplier{root: dir, isShared: isShared, written: map[string]bool{dir: true}, owners: map[[2]int]bool{}}
	_, err := ctrarchive.Apply(ctx, dir, r, ctrarchive.WithFilter(a.filterEntry), ctrarchive.WithConvertWhiteout(a.applyWhiteout))
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil && a.entries == 0, errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, tar.ErrHeader):
		return fmt.Errorf("is not a readable archive: %w", err)
	case err != nil:
		return fmt.Errorf("entry %q: %w", a.current, err)
	}
	return nil
}

// filterEntry validates an entry. Device nodes are omitted: /dev is the runtime's.
func (a *layerApplier) filterEntry(h *tar.Header) (bool, error) {
	a.entries++
	a.current = h.Name
	switch {
	case a.entries > maxEntries:
		return false, fmt.Errorf("the layer holds more than %d files", maxEntries)
	case h.Typeflag == tar.TypeChar, h.Typeflag == tar.TypeBlock, h.Typeflag == tar.TypeXGlobalHeader:
		return false, nil
	case !filepath.IsLocal("./" + h.Name):
		return false, errors.New("escapes the image root")
	case h.Typeflag == tar.TypeLink && !filepath.IsLocal("./"+h.Linkname):
		return false, errors.New("its target escapes the image root")
	case filepath.Join("/", h.Name) == "/" && h.Typeflag != tar.TypeDir:
		return false, errors.New("replaces the image's root")
	case imagearchive.IsSparse(h):
		return false, errors.New("is a sparse file, which image layers cannot have")
	}
	if a.isShared && h.Typeflag == tar.TypeLink && !a.hasWritten(h.Linkname) {
		return false, errCannotShare // the link's owner, mode and time would apply to its target
	}
	if !a.canChown(h.Uid, -1) {
		h.Uid, h.Mode = os.Geteuid(), h.Mode&^unix.S_ISUID
	}
	if !a.canChown(-1, h.Gid) {
		h.Gid, h.Mode = os.Getegid(), h.Mode&^unix.S_ISGID
	}
	if h.Typeflag == tar.TypeDir && !hostcheck.HasCapability(unix.CAP_DAC_OVERRIDE) {
		h.Mode |= 0o700 // A read-only directory could not be filled.
	}
	maps.DeleteFunc(h.PAXRecords, func(key, _ string) bool {
		name, ok := strings.CutPrefix(key, "SCHILY.xattr.")
		return ok && !a.keepsXattr(name)
	})
	return true, nil
}

// hasWritten reports whether a name leads to an entry of this layer.
func (a *layerApplier) hasWritten(name string) bool {
	dir, base := filepath.Split(name)
	dir, err := ctrfs.RootPath(a.root, dir)
	return err == nil && a.written[filepath.Join(dir, base)]
}

// canChown asks the kernel whether this process can give files to an owner.
func (a *layerApplier) canChown(uid, gid int) bool {
	ok, known := a.owners[[2]int{uid, gid}]
	if !known {
		err := os.Lchown(a.root, uid, gid)
		ok = !errors.Is(err, unix.EINVAL) && !errors.Is(err, unix.EPERM)
		_ = os.Lchown(a.root, os.Geteuid(), os.Getegid()) // Undo the probe.
		a.owners[[2]int{uid, gid}] = ok
	}
	return ok
}

// keepsXattr excludes attributes that would instruct overlayfs or the host's
// security module, and those that this process cannot set.
func (a *layerApplier) keepsXattr(name string) bool {
	switch name {
	case "security.capability":
		return hostcheck.HasCapability(unix.CAP_SETFCAP)
	case "system.posix_acl_access", "system.posix_acl_default":
		return a.canChown(1, 1)
	}
	return strings.HasPrefix(name, "user.") && !strings.HasPrefix(name, "user.overlay.")
}

// applyWhiteout replaces containerd's default, which depends on the order of
// entries: a whiteout must never hide files of its own layer.
func (a *layerApplier) applyWhiteout(h *tar.Header, path string) (write bool, err error) {
	if a.isShared && a.mayRedirectDir(h, path) {
		return false, errCannotShare
	}

	dir, base := filepath.Dir(path), filepath.Base(path)
	hidden, isWhiteout := strings.CutPrefix(base, whiteoutPrefix)
	for p := path; !a.written[p]; p = filepath.Dir(p) {
		a.written[p] = true
	}
	switch {
	case base == whiteoutOpaque:
		return false, a.removeLower(dir)
	case isWhiteout:
		return false, a.removeLower(filepath.Join(dir, hidden))
	}
	return true, nil
}

// mayRedirectDir reports whether an entry could make the name of one of this layer's directories
// lead to a lower file. Containerd sets their times last, by name, and follows links.
func (a *layerApplier) mayRedirectDir(h *tar.Header, path string) bool {
	if h.Typeflag == tar.TypeDir {
		return path != filepath.Join(a.root, h.Name)
	}
	return a.written[path]
}

// removeLower deletes what lower layers put at or below path.
func (a *layerApplier) removeLower(path string) error {
	return filepath.WalkDir(path, func(p string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || a.written[p] {
			return err
		}
		if err := os.RemoveAll(p); err != nil || !d.IsDir() {
			return err
		}
		return filepath.SkipDir
	})
}
