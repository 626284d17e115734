package rendertest

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/lang"
)

// Golden checks that the documents, formatted as YAML, equal the contents of file,
// which is relative to the test's working directory. A missing file stops the test. If
// the environment variable WRIT_UPDATE is 1, Golden writes the file instead.
func (b *Bundle) Golden(file string) {
	b.t.Helper()
	got := b.YAML()
	if os.Getenv(updateVariable) == "1" {
		if err := os.MkdirAll(filepath.Dir(file), 0o777); err != nil {
			b.t.Fatalf("write the golden file: %s", err)
		}
		if err := atomicfile.WriteFile(file, got, atomicfile.Options{Mode: 0o666}); err != nil {
			b.t.Fatalf("write the golden file: %s", err)
		}
		return
	}
	want, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		b.t.Fatalf("golden file %s does not exist; create it with %s=1 and review it before committing", file, updateVariable)
	} else if err != nil {
		b.t.Fatalf("read the golden file: %s", err)
	}
	if text := diff.Diff(file, lang.ConvertToLF(want), "now", got); len(text) > 0 {
		b.t.Errorf("the documents do not match %s; if the change is intended, update it with %s=1\n%s", file, updateVariable, text)
	}
}
