package frontend

import (
	"os"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render"
)

func TestWrongLetterCase(t *testing.T) {
	cases := []struct{ entry, source, actual string }{
		{"file.jsonnet", "import 'base/A.json'", "base/a.json"},
		{"directory.jsonnet", "importstr 'Base/a.json'", "base/a.json"},
		{"import.cue", "import \"example.com/m/Base:base\"\nx: base.x", "base"},
		{"embed.cue", "@extern(embed)\npackage p\nx: _ @embed(file=base/A.json)", "base/a.json"},
		{"base/A.json", "", "base/a.json"},
	}

	for _, c := range cases {
		t.Run(c.entry, func(t *testing.T) {
			files := fstest.MapFS{
				"cue.mod/module.cue": {Data: []byte(`module: "example.com/m", language: version: "v0.12.0"`)},
				"base/a.json":        {Data: []byte("{}")},
				"base/a.cue":         {Data: []byte("package base\nx: 1")},
			}
			if c.source != "" {
				files[c.entry] = &fstest.MapFile{Data: []byte(c.source)}
			}

			dir := t.TempDir()
			if err := os.CopyFS(dir, files); err != nil {
				t.Fatal(err)
			}

			_, err := Evaluate(t.Context(), render.Options{FS: os.DirFS(dir), Entry: c.entry})
			if err == nil {
				t.Fatal("the wrong letter case is accepted")
			}
			if runtime.GOOS != "linux" && !strings.Contains(err.Error(), "letter case differs from "+c.actual) {
				t.Errorf("the error does not name %s: %v", c.actual, err)
			}
		})
	}
}
