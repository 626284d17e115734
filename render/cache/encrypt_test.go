package cache

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestEncryptedEntriesNeedTheKey(t *testing.T) {
	dir, keys := t.TempDir(), t.TempDir()
	open := func(key string) *Session {
		c, err := OpenEncrypted(dir, "build", filepath.Join(keys, key))
		if err != nil {
			t.Fatal(err)
		}
		return c.Session(keys, os.DirFS(keys), nil)
	}
	older := append(bytes.Repeat([]byte("made-up"), 9), "writ cache 5\n"...)
	if err := os.WriteFile(filepath.Join(dir, packPrefix+"older"), older, 0o600); err != nil {
		t.Fatal(err)
	}
	answer := bytes.Repeat([]byte("made-up"), small)
	s := open("own")
	s.Remember("question", nil, answer[:5], answer[5:])
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	for _, file := range files {
		if b, err := os.ReadFile(file); err != nil || bytes.Contains(b, []byte("made-up")) {
			t.Errorf("%s is in clear (%v)", file, err)
		}
	}
	for key, want := range map[string][]byte{"own": answer, "other": nil} {
		s := open(key)
		if got, _, _ := s.Recall("question"); !bytes.Equal(got, want) {
			t.Errorf("key %s: got %d bytes, want %d", key, len(got), len(want))
		}
		_ = s.Close()
	}
}
