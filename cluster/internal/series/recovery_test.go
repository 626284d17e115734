package series

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestUnreadableBlockIsKept(t *testing.T) {
	o := Options{Dir: t.TempDir()}
	s := open(t, o)
	count(s, 0, 500)
	index := filepath.Join(s.blocks[0].dir, "index")
	foreign := filepath.Join(s.o.Dir, "lost+found")

	// Even root cannot open a link to itself.
	if err := errors.Join(s.Close(), os.Rename(index, index+".kept"), os.Symlink(index, index), os.Mkdir(foreign, 0o700)); err != nil {
		t.Fatal(err)
	}
	s = open(t, o)
	if err := s.Err(); err == nil || !strings.Contains(err.Error(), index) {
		t.Errorf("got %v, want an error that names the file", err)
	}

	if err := errors.Join(os.Rename(index+".kept", index), os.Remove(foreign)); err != nil {
		t.Fatal(err)
	}
	count(s, 500, 510)
	expect(t, viewA(s), "count_over_time(n[1d])", 509, "{} 510")
	if err := s.Err(); err != nil {
		t.Error(err)
	}
}

func TestHistoryIsSavedWhenSpaceReturns(t *testing.T) {
	isLow := true
	o := Options{Dir: t.TempDir(), IsDiskLow: func() bool { return isLow }}
	s := open(t, o)
	count(s, 0, 10)

	isLow = false
	count(s, 10, 20)
	if err := s.Err(); err != nil {
		t.Error(err)
	}
	expect(t, viewA(open(t, o)), "count_over_time(n[1d])", 19, "{} 20")
}
