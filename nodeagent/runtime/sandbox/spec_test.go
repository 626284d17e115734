//go:build linux

package sandbox

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLookPath(t *testing.T) {
	dir := t.TempDir()
	for name, mode := range map[string]os.FileMode{"a/tool": 0o755, "b/tool": 0o755, "a/data": 0o644, "b/late": 0o755} {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, nil, mode); err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(dir, "a") + ":" + filepath.Join(dir, "b")
	for _, test := range []struct{ name, want, err string }{
		{"tool", filepath.Join(dir, "a", "tool"), ""},
		{"late", filepath.Join(dir, "b", "late"), ""},
		{"data", "", "not executable"},
		{"none", "", "not found in the container's PATH (" + path + ")"},
		{"./rel", "./rel", ""},
		{"", "", "empty"},
	} {
		got, err := lookPath(test.name, path)
		if got != test.want || (err == nil) != (test.err == "") || err != nil && !strings.Contains(err.Error(), test.err) {
			t.Errorf("lookPath(%q) = %q, %v; want %q, %q", test.name, got, err, test.want, test.err)
		}
	}
}

func TestMapped(t *testing.T) {
	file := filepath.Join(t.TempDir(), "uid_map")
	if err := os.WriteFile(file, []byte("         0       1000          1\n         1     100000      65536\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	ranges, err := readIDMap(file)
	if err != nil {
		t.Fatal(err)
	}
	for id, want := range map[int]bool{0: true, 1: true, 65536: true, 65537: false, 1 << 30: false} {
		if got := mapped(ranges, id); got != want {
			t.Errorf("mapped(%d) = %v", id, got)
		}
	}
	if err := os.WriteFile(file, []byte("nonsense\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := readIDMap(file); err == nil {
		t.Error("nonsense was read")
	}
}
