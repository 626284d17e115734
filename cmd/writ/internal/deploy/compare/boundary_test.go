package compare

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
)

func TestCopyPackagesStaysInTrees(t *testing.T) {
	const module = "/mod/extract/example.com/a@v1.0.0/a.cue"
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	link := func(to string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(to), Mode: os.ModeSymlink} }
	for copied, files := range map[string]fstest.MapFS{
		"base/vendor/a":       {"base/jsonnetfile.json": file(`{"version": 1}`), "work/vendor": link("../private"), "private/a": file("")},
		"base/cache" + module: {"work/cache": link("../private"), "private" + module: file("")},
		"private" + module:    {"base/cache": link("../private"), "private/a": file(""), "work/cache" + module: file("")},
	} {
		top := t.TempDir()
		files["base/writ.yaml"] = file("modcache: cache")
		if err := os.CopyFS(top, files); err != nil {
			t.Fatal(err)
		}
		base := filepath.Join(top, "base")
		c := checkout{WorkTree: filepath.Join(top, "work"), Root: base, Dir: base}
		if err := c.copyPackages(""); err != nil {
			t.Error(err)
		}
		if _, err := os.Stat(filepath.Join(top, copied)); err == nil {
			t.Errorf("%s was copied through a symlink", copied)
		}
	}
}
