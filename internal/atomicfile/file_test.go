//go:build unix

package atomicfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/internal/testenv"
)

const otherUser = 61234

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func expectContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); string(got) != want {
		t.Errorf("%s: got %q, %v, want %q", path, got, err, want)
	}
}

func stat(t *testing.T, path string) fs.FileInfo {
	t.Helper()
	info, err := os.Lstat(path)
	check(t, err)
	return info
}

func TestModeIsKept(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, c := range []struct {
		old, want fs.FileMode
		secret    bool
	}{{0o777, 0o777, false}, {0o400, 0o400, true}, {0o640, 0o640, true}, {0o644, 0o600, true}} {
		name := fmt.Sprint(c)
		check(t, os.WriteFile(name, nil, 0o600), os.Chmod(name, c.old), WriteFile(name, []byte("new"), Options{Mode: 0o600, Secret: c.secret}))
		if got := stat(t, name).Mode(); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestLinks(t *testing.T) {
	t.Chdir(t.TempDir())
	o := Options{Mode: 0o600}
	check(t, os.MkdirAll("a/b", 0o700), os.Symlink("a/b", "dir"), os.Symlink("../file", "a/b/link"), os.Symlink("loop", "loop"))
	for _, content := range []string{"created", "replaced"} {
		check(t, WriteFile("dir/link", []byte(content), o))
		expectContent(t, "a/file", content)
	}
	root, err := os.OpenRoot("a/b")
	check(t, err)
	defer root.Close()
	if WriteFile("loop", nil, o) == nil || WriteFileIn(root, "link", nil, o) == nil {
		t.Error("followed a loop, or a link out of the root")
	}
	check(t, WriteFileIn(root, "link", []byte("own"), Options{Mode: 0o600, ReplaceLink: true}))
	expectContent(t, "a/file", "replaced")
}

func TestFailureLeavesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	name, failure := strings.Repeat("n", 255), errors.New("failure")
	check(t, WriteFile(name, []byte("old"), Options{Mode: 0o600, Exclusive: true}))
	if err := Write(name, Options{}, func(*os.File) error { return failure }); !errors.Is(err, failure) {
		t.Errorf("got %v, want the error of fill", err)
	}
	if err := WriteFile(name, nil, Options{Exclusive: true}); !errors.Is(err, fs.ErrExist) {
		t.Errorf("got %v, want fs.ErrExist", err)
	}
	expectContent(t, name, "old")
	if entries, _ := os.ReadDir("."); len(entries) != 1 {
		t.Errorf("got %v, want one file", entries)
	}
}

func TestRemoveLeftovers(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, age := range map[string]time.Duration{".writ-old.tmp": 2 * time.Hour, ".writ-new.tmp": 0, "other.tmp": 2 * time.Hour} {
		check(t, os.WriteFile(name, nil, 0o600), os.Chtimes(name, time.Time{}, time.Now().Add(-age)))
	}
	RemoveLeftovers(".")
	if left, _ := filepath.Glob("*"); fmt.Sprint(left) != "[.writ-new.tmp other.tmp]" {
		t.Errorf("left %v", left)
	}
}

func TestLockedLeftoverIsRemovedAtOnce(t *testing.T) {
	t.Chdir(t.TempDir())
	check(t, os.WriteFile(lockedPrefix+"killed"+temporarySuffix, []byte("part"), 0o600))

	check(t, Write("large", Options{Mode: 0o600, Lock: true}, func(f *os.File) error {
		_, err := f.WriteString("whole")
		RemoveLeftovers(".")
		return err
	}))
	if left, _ := filepath.Glob("*"); fmt.Sprint(left) != "[large]" {
		t.Errorf("left %v", left)
	}
}

func TestOutputToOpenFile(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "stdout"))
	check(t, err)
	defer f.Close()
	before := stat(t, f.Name())
	check(t, WriteOutput(fmt.Sprint("/dev/fd/", f.Fd()), []byte("text"), 0o600))
	expectContent(t, f.Name(), "text")
	if !os.SameFile(before, stat(t, f.Name())) {
		t.Error("the open file was replaced")
	}
}

func enterUserDir(t *testing.T) {
	testenv.RequireRoot(t)
	t.Chdir(t.TempDir())
	if err := errors.Join(os.Mkdir("user", 0o700), os.Chown("user", otherUser, otherUser)); err != nil {
		t.Fatal(err)
	}
}

func TestOwners(t *testing.T) {
	enterUserDir(t)
	plain, inherit := Options{Mode: 0o700}, Options{Mode: 0o700, InheritOwner: true}
	check(t, MkdirAll("user/a/b", inherit), WriteFile("user/a/b/new", nil, inherit), WriteFile("user/a/b/new", nil, plain), WriteFile("user/private", nil, plain))
	lock, err := OpenLockFile("user/lock", inherit)
	check(t, err, lock.Close(), os.WriteFile("user/a/library", nil, 0o600), os.Link("user/private", "user/a/link"), os.Symlink("../private", "user/a/symlink"))
	check(t, InheritOwners("user/a"))
	for path, want := range map[string]int{"user/a": otherUser, "user/a/b/new": otherUser, "user/lock": otherUser, "user/a/library": otherUser, "user/private": 0} {
		if got := readOwner(stat(t, path)); got != (owner{want, want}) {
			t.Errorf("%s: got owner %v, want %d", path, got, want)
		}
	}
}

func TestOtherUsersCannotRedirect(t *testing.T) {
	enterUserDir(t)
	check(t, os.WriteFile("private", []byte("old"), 0o600), os.Symlink("../private", "user/link"), os.Lchown("user/link", otherUser, otherUser),
		os.Mkdir("shared", 0o700), os.Chmod("shared", fs.ModeSticky|0o777), os.WriteFile("shared/file", []byte("old"), 0o600), os.Chown("shared/file", otherUser, otherUser))
	for _, path := range []string{"user/link", "shared/file"} {
		if WriteOutput(path, []byte("new"), 0o600) == nil {
			t.Errorf("wrote %s", path)
		}
		expectContent(t, path, "old")
	}
}
