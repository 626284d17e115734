package git

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/internal/atomicfile"
)

// Checkout is what became of the tree.
type Checkout struct {
	// Written and Removed count the files that differ from the tree before.
	Written, Removed int
	// Changed are the paths of those files.
	Changed []string
	// Skipped are the paths of the submodules that were not fetched.
	Skipped []string
}

// entry is a file of a commit: its mode and id in git.
type entry struct {
	Mode string `json:"mode"`
	ID   string `json:"id"`
	// Conversion holds the file's attributes if they make a checkout change it.
	Conversion string `json:"conversion,omitempty"`
	size       int64
}

func (e entry) equals(other entry) bool {
	return e.Mode == other.Mode && e.ID == other.ID && e.Conversion == other.Conversion
}

const (
	modeLink      = "120000"
	modeSubmodule = "160000"
)

// treeVersion changes whenever the same commit would be written differently.
const treeVersion = 1

// listing is what is known to be in the tree.
type listing struct {
	// Version is treeVersion. A tree of any other version is written anew.
	Version int              `json:"version"`
	Commit  string           `json:"commit"`
	Files   map[string]entry `json:"files"`
	// Recursive says that the tree includes submodules, except those in Skipped.
	Recursive bool     `json:"recursive,omitempty"`
	Skipped   []string `json:"skipped,omitempty"`
}

func (m *Mirror) listingFile() string { return filepath.Join(m.o.Dir, "tree.json") }

func (m *Mirror) listed() (l listing) {
	b, err := os.ReadFile(m.listingFile())
	if err != nil || json.Unmarshal(b, &l) != nil || l.Version != treeVersion {
		return listing{}
	}
	return l
}

// Checkout makes the tree that of a commit that was fetched. Only files that
// differ are written. While it is at it, and after a failure, the tree is
// nobody's, and the next Checkout writes it anew.
func (m *Mirror) Checkout(ctx context.Context, commit string) (*Checkout, error) {
	return m.checkout(ctx, commit, nil)
}

func (m *Mirror) checkout(ctx context.Context, commit string, origin *Remote) (*Checkout, error) {
	before := m.listed()
	if before.Commit == commit && before.Recursive == (origin != nil) {
		return &Checkout{Skipped: before.Skipped}, nil
	}
	w, err := m.workshop("", Credentials{})
	if err != nil {
		return nil, err
	}
	defer w.close()
	l := &treeLister{workshop: w, origin: origin, files: map[string]entry{}}
	defer l.closeModules()
	if err := l.addCommit(ctx, cmp.Or(origin, &Remote{}).URL, commit, ""); err != nil {
		return nil, err
	}
	files, result := l.files, &Checkout{Skipped: l.skipped}
	if err := atomicfile.Remove(m.listingFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fail(Failed, "change the tree: %w", err)
	}
	if before.Commit == "" {
		if err := os.RemoveAll(m.Tree()); err != nil {
			return nil, fail(Failed, "clear the tree: %w", err)
		}
	}
	if err := os.MkdirAll(m.Tree(), 0o700); err != nil {
		return nil, fail(Failed, "make the tree: %w", err)
	}
	root, err := os.OpenRoot(m.Tree())
	if err != nil {
		return nil, fail(Failed, "open the tree: %w", err)
	}
	defer root.Close()
	if err := removeOld(root, before.Files, files, result); err != nil {
		return nil, err
	}
	if err := w.writeNew(ctx, root, before.Files, files, result); err != nil {
		return nil, err
	}
	if err := l.convertModules(ctx, root, before.Files); err != nil {
		return nil, err
	}
	if err := checkLinks(root, files); err != nil {
		return nil, err
	}
	b, err := json.Marshal(listing{treeVersion, commit, files, origin != nil, l.skipped})
	if err != nil {
		return nil, err
	}
	// The listing vouches for the tree, so the tree reaches the disk first.
	if err := atomicfile.SyncTree(m.Tree()); err != nil {
		return nil, fail(Failed, "sync the tree: %w", err)
	}
	if err := atomicfile.WriteFile(m.listingFile(), b, atomicfile.Options{Mode: 0o600}); err != nil {
		return nil, fail(Failed, "list the tree: %w", err)
	}
	return result, nil
}

// addFiles reads git's listing of a commit, and refuses what must not be written.
// It returns the commits of submodules by path.
func (l *treeLister) addFiles(files map[string]entry, out []byte) (map[string]string, error) {
	links := map[string]string{}
	for line := range bytes.SplitSeq(out, []byte{0}) {
		if len(line) == 0 {
			continue
		}
		head, name, ok := strings.Cut(string(line), "\t")
		f := strings.Fields(head)
		if !ok || len(f) != 4 {
			return nil, fail(Failed, "read git's listing: %q", line)
		}
		e := entry{Mode: f[0], ID: f[2]}
		if err := checkPath(name); err != nil {
			return nil, err
		}
		if e.Mode == modeSubmodule {
			links[name] = e.ID
			continue
		}
		e.size, _ = strconv.ParseInt(f[3], 10, 64)
		l.bytes += e.size
		files[name] = e
		if len(l.files)+len(files) > l.m.o.MaxFiles {
			return nil, fail(TooLarge, "the commit has more than %d files", l.m.o.MaxFiles)
		}
		if l.bytes > l.m.o.MaxTree {
			return nil, fail(TooLarge, "the files of the commit have more than %d bytes", l.m.o.MaxTree)
		}
	}
	return links, nil
}

func checkPath(name string) error {
	bad := !filepath.IsLocal(filepath.FromSlash(name)) || path.Clean(name) != name
	for part := range strings.SplitSeq(name, "/") {
		bad = bad || strings.EqualFold(part, ".git")
	}
	if bad {
		return fail(Refused, "the commit has a file with the path %q, which is not allowed", name)
	}
	return nil
}

// removeOld removes what the new commit does not have, or has otherwise, and
// directories that are empty then.
func removeOld(root *os.Root, old, files map[string]entry, result *Checkout) error {
	for name, e := range old {
		now, stays := files[name]
		if stays && now.equals(e) {
			continue
		}
		if err := root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fail(Failed, "remove from the tree: %w", err)
		}
		if stays {
			continue
		}
		result.Removed++
		result.Changed = append(result.Changed, name)
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			if root.Remove(dir) != nil {
				break // it is not empty
			}
		}
	}
	return nil
}

// writeNew writes what the tree before did not have, in git's own order.
func (w *workshop) writeNew(ctx context.Context, root *os.Root, old, files map[string]entry, result *Checkout) error {
	var names []string
	var ask bytes.Buffer
	for name, e := range files {
		if !e.equals(old[name]) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	for _, name := range names {
		ask.WriteString(files[name].ID + "\n")
	}
	from, to := io.Pipe()
	done := make(chan error, 1)
	go func() {
		err := w.stream(ctx, &ask, to, "cat-file", "--batch", "--buffer")
		_ = to.CloseWithError(err)
		done <- err
	}()
	err := writeBlobs(root, names, files, bufio.NewReaderSize(from, 64<<10))
	_ = from.CloseWithError(err)
	if gitErr := <-done; err == nil || ctx.Err() != nil {
		err = gitErr
	}
	result.Written, result.Changed = len(names), append(result.Changed, names...)
	return err
}

func writeBlobs(root *os.Root, names []string, files map[string]entry, r *bufio.Reader) error {
	for _, name := range names {
		head, err := r.ReadString('\n')
		if err != nil {
			return fail(Failed, "read %s from git: %w", name, err)
		}
		e := files[name]
		if head != fmt.Sprintf("%s blob %d\n", e.ID, e.size) {
			return fail(Failed, "read %s from git: %s", name, strings.TrimSpace(head))
		}
		if dir := path.Dir(name); dir != "." {
			if err := root.MkdirAll(dir, 0o700); err != nil {
				return fail(Refused, "write the tree: %w", err)
			}
		}
		if err := writeBlob(root, name, e, io.LimitReader(r, e.size)); err != nil {
			return err
		}
		if _, err := r.Discard(1); err != nil {
			return fail(Failed, "read %s from git: %w", name, err)
		}
	}
	return nil
}

// writeBlob makes one file or link. A file that is in the way is not written
// through: it could be a link.
func writeBlob(root *os.Root, name string, e entry, r io.Reader) error {
	if e.Mode == modeLink {
		to, err := io.ReadAll(io.LimitReader(r, 4096))
		if err != nil {
			return fail(Failed, "read %s from git: %w", name, err)
		}
		if path.IsAbs(string(to)) || filepath.IsAbs(string(to)) || e.size > 4095 || !filepath.IsLocal(path.Join(path.Dir(name), string(to))) {
			return fail(Refused, "%s is a symlink that points outside the repository", name)
		}
		if err := root.Symlink(string(to), name); err != nil {
			return fail(Refused, "write the tree: %w", err)
		}
		return nil
	}
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fail(Refused, "write the tree: %w", err)
	}
	_, err = io.Copy(f, r)
	if err := errors.Join(err, f.Close()); err != nil {
		return fail(Failed, "write the tree: %w", err)
	}
	return nil
}

// checkLinks follows every link: one that is harmless by itself may lead out
// through another.
func checkLinks(root *os.Root, files map[string]entry) error {
	for name, e := range files {
		if e.Mode != modeLink {
			continue
		}
		if _, err := root.Stat(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fail(Refused, "%s is a symlink that cannot be resolved inside the repository: %w", name, err)
		}
	}
	return nil
}
