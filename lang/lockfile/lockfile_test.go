package lockfile

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

var (
	digest = "sha256:" + strings.Repeat("a", 64)
	entry  = "  - repository: oci://example.com\n    name: web\n    constraint: \"1.10\"\n    version: 1.10.0\n    digest: " + digest + "\n"
	valid  = "version: 1\ncharts:\n" + entry + "cue:\n  - module: example.com/lib\n    version: v0.1.0\n    digest: " + digest + "\n"
)

func TestParseRejects(t *testing.T) {
	for text, want := range map[string]string{
		"":                                      "writ.lock:1: expected one document",
		"charts: []\n":                          "expected version: 1",
		"version: 2\nother: {}\n":               "writ.lock:1:10: format version 2 is newer",
		"version: 1\ncharts: 3\n":               "writ.lock:2:9: charts must be a list",
		"version: 1\ncharts:\n" + entry + entry: "writ.lock:8:5: the chart oci://example.com/web 1.10 is already pinned on line 3",
		"version: 1\ncharts:\n<<<<<<< HEAD\n" + entry:        "writ.lock:3: the file has an unresolved merge conflict",
		valid + "cue: []\n":                                  "writ.lock:12:",
		strings.Replace(valid, digest, "sha256:../x", 1):     "writ.lock:7:13: digest must be sha256:",
		strings.Replace(valid, "name:", "nmae:", 1):          `writ.lock:4:5: unknown field "nmae"`,
		strings.Replace(valid, `"1.10"`, "1.10", 1):          "writ.lock:5:17: constraint must be a string",
		strings.Replace(valid, "example.com/lib", "../x", 1): "is not a module",
	} {
		if _, err := Parse(Name, []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestEncodeSorts(t *testing.T) {
	f := &File{}
	for _, name := range []string{"b", "a", "b"} {
		f.SetChart(Chart{Repository: "oci://example.com", Name: name, Version: "1.0.0", Digest: digest})
	}
	first, _ := f.Encode()
	slices.Reverse(f.Charts)
	if second, _ := f.Encode(); !slices.Equal(first, second) || len(f.Charts) != 2 {
		t.Errorf("got\n%s\nand\n%s", first, second)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(valid)
	f.Fuzz(func(t *testing.T, text string) {
		first, err := Parse(Name, []byte(text))
		if err != nil {
			return
		}
		encoded, err := first.Encode()
		if err != nil {
			t.Fatal(err)
		}
		second, err := Parse(Name, encoded)
		if err != nil {
			t.Fatalf("%s: %v", encoded, err)
		}
		if again, _ := second.Encode(); !slices.Equal(encoded, again) {
			t.Errorf("got\n%s\nwant\n%s", again, encoded)
		}
	})
}

func TestVerifyModuleWithAppleDouble(t *testing.T) {
	clean := fstest.MapFS{"m/a.cue": {Data: []byte("a: 1")}}
	copied := fstest.MapFS{"m/a.cue": clean["m/a.cue"], "m/._a.cue": {}}

	for name, published := range map[string]fstest.MapFS{"added later": clean, "published": copied} {
		digest, err := DigestTree(lang.NewReader(lang.Program{FS: published}), "m")
		if err != nil {
			t.Fatal(err)
		}

		if err := (Module{Digest: digest}).Verify(lang.NewReader(lang.Program{FS: copied}), "m"); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestVerifyModuleNamesLineEndings(t *testing.T) {
	for text, wantsHint := range map[string]bool{"a: 1\r\n": true, "a: 2\n": false} {
		r := lang.NewReader(lang.Program{FS: fstest.MapFS{"m/a.cue": {Data: []byte(text)}}})
		found := diag.From(Module{Digest: "sha256:other"}.Verify(r, "m"))
		if len(found) != 1 || strings.Contains(found[0].Hint, "CRLF") != wantsHint {
			t.Errorf("%q: got %+v", text, found)
		}
	}
}
