package declare

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/cmd/writ/internal/source/outline"
)

func findTop(s Source) *outline.Node {
	if len(s.Root.Children) > 0 && s.Root.Children[0].Bracket == '{' {
		return s.Root.Children[0]
	}
	return s.Root
}

func TestInsertField(t *testing.T) {
	for _, c := range []struct{ name, file, text, want string }{
		{"empty file", "f.yaml", "", "a:\n  b: 1\n"},
		{"only a comment", "f.yaml", "# c", "# c\na:\n  b: 1\n"},
		{"block", "f.yaml", "a:\n    x: 1 # c\n\n# next\nz: 1\n", "a:\n    x: 1 # c\n    b: 1\n\n# next\nz: 1\n"},
		{"null", "f.yaml", "a:\nz: 1\n", "a:\n  b: 1\nz: 1\n"},
		{"flow", "f.yaml", "{a: {x: 1}}\n", "{a: {x: 1, b: 1}}\n"},
		{"CRLF", "f.yaml", "a:\r\n  x: 1\r\n", "a:\r\n  x: 1\r\n  b: 1\r\n"},
		{"exists", "f.yaml", "a: {b: 2}\n", ""},
		{"CUE struct", "f.cue", "{\n\ta: {\n\t\tx: 1\n\t}\n}", "{\n\ta: {\n\t\tx: 1\n\t\tb: 1\n\t}\n}"},
		{"CUE shorthand", "f.cue", "{\n\ta: x: 1\n}", "{\n\ta: x: 1\n\ta: b: 1\n}"},
		{"no trailing comma", "f.jsonnet", "{\n  x: 1\n}", "{\n  a: { b: 1 },\n  x: 1\n}"},
		{"reference", "f.jsonnet", "{ a: common, x: 1 }", "{ a: common + { b: 1 }, x: 1 }"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, got := Scan(c.file, c.text), ""
			if i, ok := s.InsertField(findTop(s), nil, Field{Path: []string{"a", "b"}, Value: "1"}); ok {
				got = s.Apply(i)
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestRemoveField(t *testing.T) {
	for _, c := range []struct{ file, text, want string }{
		{"a.cue", "a: {\n\tb: 1\n\t\"x-y\": s: \"HERE\"\n\tc: 2\n}\n", "a: {\n\tb: 1\n\tc: 2\n}\n"},
		{"a.cue", "a: {x: s: \"HERE\", c: 2}\n", "a: {c: 2}\n"},
		{"a.cue", "a: {\r\n\tx: y: \"HERE\"\r\n\tc: 2\r\n}\r\n", "a: {\r\n\tc: 2\r\n}\r\n"},
		{"a.cue", "a: {\n\tx: \"HERE\" // why\n\tc: 2\n}\n", "a: {\n\tc: 2\n}\n"},
		{"a.jsonnet", "{\n  'x-y': 'HERE',\n  c: 2,\n}\n", "{\n  c: 2,\n}\n"},
	} {
		s := Scan(c.file, c.text)
		field := s.Root.Find(strings.Index(c.text, "HERE")).FindField()
		if got := s.Apply(s.RemoveField(field)); got != c.want {
			t.Errorf("%q: got %q, want %q", c.text, got, c.want)
		}
	}
}

func TestInsertItem(t *testing.T) {
	for _, c := range []struct{ file, text, want string }{
		{"f.yaml", "a: []\n", "a: [\"n\"]\n"},
		{"f.yaml", "a: [x] # c\n", "a: [x, \"n\"] # c\n"},
		{"f.yaml", "a:\n- x # c\nz: 1\n", "a:\n- x # c\n- \"n\"\nz: 1\n"},
		{"f.yaml", "a:\n  - x:80\nz: 1\n", "a:\n  - x:80\n  - \"n\"\nz: 1\n"},
		{"f.jsonnet", "{ a: [\n  'x',\n] }", "{ a: [\n  'n',\n  'x',\n] }"},
		{"f.cue", "a: shared\n", ""},
	} {
		s, got := Scan(c.file, c.text), ""
		if i, ok := s.InsertItem(s.Root.FindChild("a"), "n"); ok {
			got = s.Apply(i)
		}
		if got != c.want {
			t.Errorf("%q: got %q, want %q", c.text, got, c.want)
		}
	}
}

func TestQuoteKeepsTextAsData(t *testing.T) {
	if got, want := Quote(outline.Jsonnet, `a' + b`), `"a' + b"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, want := Quote(outline.CUE, `\(x)`), `"\\(x)"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func FuzzInsert(f *testing.F) {
	for _, seed := range []string{"a:\n  - x\n", "{a: {x: [1,\n", "{ a: [ # c\n] }", "a: x: 1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, file := range []string{"f.yaml", "f.cue", "f.jsonnet"} {
			s := Scan(file, text)
			if i, ok := s.InsertField(findTop(s), nil, Field{Path: []string{"a", "b"}, Value: "new"}); ok && !strings.Contains(s.Apply(i), "new") {
				t.Errorf("%s: the field is missing", file)
			}

			field := s.Root.FindChild("a")
			if field == nil {
				continue
			}
			if i, ok := s.InsertItem(field, "new"); ok && !strings.Contains(s.Apply(i), "new") {
				t.Errorf("%s: the item is missing", file)
			}
		}
	})
}
