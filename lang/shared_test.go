package lang_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"testing/fstest"
	"time"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/lang"
)

// hasExactCounts is false where directories have no Mark, and are also listed to check letter case.
const hasExactCounts = runtime.GOOS == "linux"

// opens counts what is opened of a directory tree.
type opens struct {
	fs.FS
	n *int
}

func (o opens) Open(name string) (fs.File, error) {
	*o.n++
	return o.FS.Open(name)
}

func (o opens) Stat(name string) (fs.FileInfo, error)  { return fs.Stat(o.FS, name) }
func (o opens) Lstat(name string) (fs.FileInfo, error) { return fs.Lstat(o.FS, name) }
func (o opens) ReadLink(name string) (string, error)   { return fs.ReadLink(o.FS, name) }

func TestShared(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	dir := t.TempDir()
	touch := func(name string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	touch("a.cue")
	n := 0
	var l lang.Shared
	expect := func(what string, opened int, names ...string) {
		t.Helper()
		before := n
		r := lang.NewReader(lang.Program{FS: opens{os.DirFS(dir), &n}, Shared: &l})
		got, err := r.ReadNames(".", ".cue")
		if err != nil || !slices.Equal(got, names) {
			t.Errorf("%s: %v, %v, want %v", what, got, err, names)
		}
		if hasExactCounts && n-before != opened {
			t.Errorf("%s: opened %d times, want %d", what, n-before, opened)
		}
	}
	// What is new may change within one step of the clock.
	expect("new", 1, "a.cue")
	expect("still new", 1, "a.cue")
	time.Sleep(3 * time.Second)
	expect("settled", 1, "a.cue")
	expect("known", 0, "a.cue")
	info, err := os.Stat(dir)
	if err != nil {
		t.Fatal(err)
	}
	touch("b.cue")
	// Anyone can set this time; the other cannot be set.
	if err := os.Chtimes(dir, info.ModTime(), info.ModTime()); err != nil {
		t.Fatal(err)
	}
	expect("a file more", 1, "a.cue", "b.cue")
	expect("a file more, again", 1, "a.cue", "b.cue")
}

// TestStill: what does not change is looked at once.
func TestStill(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a.cue"), []byte("1"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := 0
	var shared lang.Shared
	for i, c := range []struct {
		still  bool
		opened int
	}{{true, 2}, {true, 0}, {false, 2}, {false, 2}, {true, 2}, {true, 0}} {
		n = 0
		r := lang.NewReader(lang.Program{FS: opens{os.DirFS(dir), &n}, Still: c.still, Shared: &shared})
		for range 2 {
			data, err := r.ReadFile("a.cue")
			_, absent := r.ReadFile("b.cue")
			names, _ := r.ReadNames(".", ".cue")
			if string(data) != "1" || err != nil || !errors.Is(absent, fs.ErrNotExist) || len(names) != 1 {
				t.Errorf("%d: %q, %v, %v, %v", i, data, err, absent, names)
			}
		}
		isCounted := hasExactCounts || c.opened == 0
		if isCounted && n != c.opened || len(r.Reads()) != 3 {
			t.Errorf("%d: opened %d times, want %d; read %v", i, n, c.opened, r.Reads())
		}
	}
}

// TestSharedListing: what a whole listing has told is not asked again, and a
// directory of the library is not the one of the module with the same name.
func TestSharedListing(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"cue/a/of-module.cue", "cue/a/b.cue/x"} {
		if err := os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	library := fstest.MapFS{"cue/a/of-library.cue": {}}
	for _, listed := range []bool{false, true} {
		n := 0
		r := lang.NewReader(lang.Program{FS: opens{os.DirFS(dir), &n}, Library: library, Still: true, Shared: new(lang.Shared)})
		if listed {
			if _, err := r.ReadDir("cue/a"); err != nil {
				t.Fatal(err)
			}
		}
		for name, want := range map[string]string{"cue/a": "of-module.cue", lang.LibraryPrefix + "cue/a": "of-library.cue"} {
			if got, err := r.ReadNames(name, ".cue"); err != nil || !slices.Equal(got, []string{want}) {
				t.Errorf("listed=%v: %s has %v, %v, want %s", listed, name, got, err, want)
			}
		}
		if hasExactCounts && n != 1 {
			t.Errorf("listed=%v: opened %d times, want 1", listed, n)
		}
	}
}

// TestSharedIsBounded: what is kept of many programs does not grow for ever, and
// what comes after is kept again.
func TestSharedIsBounded(t *testing.T) {
	if !hasExactCounts {
		t.Skip("checking letter case opens directories too")
	}

	files := fstest.MapFS{}
	for i := range 40 {
		files[fmt.Sprint(i)] = &fstest.MapFile{Data: make([]byte, 1<<20)}
	}
	n := 0
	var shared lang.Shared
	read := func(i int) {
		t.Helper()
		r := lang.NewReader(lang.Program{FS: opens{files, &n}, Still: true, Shared: &shared})
		if _, err := r.ReadFile(fmt.Sprint(i)); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 40 {
		read(i)
		read(i)
	}
	if n != 40 {
		t.Errorf("40 files were opened %d times", n)
	}
	if read(0); n != 41 {
		t.Error("the first of 40 MiB is still kept")
	}
}
