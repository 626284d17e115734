package locate

import (
	"path/filepath"
	"runtime"
	"testing"

	"github.com/writ-dev/writ/lang/diag"
)

func TestFromWritesSlashes(t *testing.T) {
	root, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}

	if got := From(root)(diag.Position{File: "sleep/sleep.go"}); got.File != "../sleep/sleep.go" {
		t.Errorf("got %s, want ../sleep/sleep.go", got)
	}
}

func TestURIs(t *testing.T) {
	// The first URI of each file is the one that Writ writes.
	files := map[string][]string{"/my app/#.cue": {"file:///my%20app/%23.cue", "file://localhost/my%20app/%23.cue"}}
	if runtime.GOOS == "windows" {
		files = map[string][]string{
			`c:\my app\a.cue`:         {"file:///c:/my%20app/a.cue", "file:///c%3A/my%20app/a.cue", "file://localhost/c:/my%20app/a.cue"},
			`\\server\share\a.cue`:    {"file://server/share/a.cue", "file:////server/share/a.cue"},
			`\\localhost\share\a.cue`: {"file://localhost/share/a.cue"},
			`\\wsl$\Debian\a.cue`:     {"file://wsl$/Debian/a.cue", "file://wsl%24/Debian/a.cue"},
		}
	}

	for file, uris := range files {
		if got := FormatURI(file); got != uris[0] {
			t.Errorf("FormatURI(%s) = %s, want %s", file, got, uris[0])
		}

		for _, uri := range uris {
			if got, _ := ParseURI(uri); got != file {
				t.Errorf("ParseURI(%s) = %s, want %s", uri, got, file)
			}
		}
	}
}
