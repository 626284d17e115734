package lang_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/writ-dev/writ/lang"
)

func TestRootFSReadsAsRootDoes(t *testing.T) {
	t.Chdir(t.TempDir())
	const dir = "module/a/b/c"
	err := errors.Join(
		os.MkdirAll(dir, 0o700),
		os.WriteFile("outside", []byte("outside"), 0o600),
		os.WriteFile("module/top", []byte("top"), 0o600),
		os.WriteFile(filepath.Join(dir, "file"), []byte("file"), 0o600),
		os.Symlink("../../../top", filepath.Join(dir, "up")),
		os.Symlink("../../../..", filepath.Join(dir, "out")),
		os.Symlink("../../../../outside", filepath.Join(dir, "escape")),
		syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600),
	)
	if err != nil {
		t.Fatal(err)
	}

	root, err := os.OpenRoot("module")
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()

	files := lang.NewRootFS(root)
	defer files.Close()

	for _, name := range []string{"file", "up", "escape", "out/outside", "missing", "missing/x", "file/x", "pipe", "pipe/x", "../c/file", "file"} {
		want := fmt.Sprint(lang.ReadSource(root.FS(), "a/b/c/"+name))
		got := fmt.Sprint(lang.ReadSource(files, "a/b/c/"+name))
		if got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
