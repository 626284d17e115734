package logs

import (
	"io"
	"os"
	"testing"
)

func TestFullDiskIsRecorded(t *testing.T) {
	s := testStore(t, 0)
	l := create(t, s, 0)
	w := l.Stdout()
	write(t, w, "before\n")
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Skip(err)
	}
	defer full.Close()
	file := l.file
	l.file = full
	for range 3 {
		if _, err := io.WriteString(w, "lost\n"); err == nil {
			t.Error("the write succeeded")
		}
	}
	l.file = file
	write(t, w, "after\n")
	if got := read(t, s, ReadOptions{Tail: -1}); got != "before\nafter\n" {
		t.Errorf("got %q", got)
	}
	if gaps := s.ListGaps("uid/web"); len(gaps) != 1 || gaps[0].To.Before(gaps[0].From) {
		t.Errorf("gaps: %v", gaps)
	}
}
