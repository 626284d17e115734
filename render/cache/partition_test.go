package cache_test

import (
	"os"
	"testing"

	"github.com/writ-dev/writ/render/cache"
)

func TestPartitionsShareNothing(t *testing.T) {
	whole, err := cache.Open(t.TempDir(), "build")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	s := whole.Partition("green").Session(dir, os.DirFS(dir), nil)
	s.Remember("question", nil, []byte("answer"))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]*cache.Cache{"green": whole.Partition("green"), "blue": whole.Partition("blue"), "whole": whole} {
		s := c.Session(dir, os.DirFS(dir), nil)
		if _, _, ok := s.Recall("question"); ok != (name == "green") {
			t.Errorf("%s: found is %t", name, ok)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
