package display

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
)

func repeat(format string, n int) string {
	var out strings.Builder
	for i := range n {
		fmt.Fprintf(&out, format, i)
	}
	return out.String()
}

func TestDiffValues(t *testing.T) {
	file, minified, blob := repeat("s%d = on\n", 5000), repeat(`"k%d":true,`, 2000), strings.Repeat("A", 3000)
	for name, c := range map[string]struct {
		old, new any
		changed  int
		want     string
	}{
		"one line":      {file, strings.Replace(file, "s150 = on", "s150 = off", 1), 2, "  s149 = on\n- s150 = on\n+ s150 = off\n  s151 = on"},
		"many lines":    {file, strings.ReplaceAll(file, "7 = on", "7 = off"), 1000, "+ s2507 = off"},
		"minified":      {minified, strings.ReplaceAll(minified, `500":true`, `500":false`), 4, `"k1500":false`},
		"one long word": {blob + "x" + blob, blob + "y" + blob, 2, "@@ around character 3001 of 6001 @@"},
		"shifted long":  {blob + "x\n", "new\n" + blob + "y\n", 4, "Ay"},
		"line ending":   {"a\nb\n", "a\r\nb\n", 2, `+ "a\r\n"`},
		"last newline":  {"a\nb\n", "a\nb", 2, `- "b\n"`},
		"tab":           {"a\n  b\n", "a\n\tb\n", 2, `+ "\tb\n"`},
		"zero width":    {"a\nb\n", "a\nb\u200b\n", 2, `+ b\u200b`},
		"nested":        {map[string]any{"f": file}, map[string]any{"f": file + "end\n"}, 1, "+   end"},
		"added":         {nil, "a\nb\n", 2, "+ a\n+ b"},
	} {
		lines := DiffValues(c.old, c.new)
		text := "\n" + strings.Join(lines, "\n")
		if n := strings.Count(text, "\n+") + strings.Count(text, "\n-"); n != c.changed || !strings.Contains(text, c.want) || slices.ContainsFunc(lines, isLong) {
			t.Errorf("%s: %d changed lines, want %d short ones with %q:%.900s", name, n, c.changed, c.want, text)
		}
	}
}

func TestContrast(t *testing.T) {
	long := strings.Repeat("x", 500)
	for _, values := range [][]any{
		{"1", json.Number("1")}, {"true", true}, {nil, "absent"},
		{long + "a" + long + "a", long + "b" + long + "a", long + "b" + long + "b"},
		{[]any{long, "a"}, []any{long, "b"}},
	} {
		texts := Contrast("absent", values...)
		if len(slices.Compact(slices.Sorted(slices.Values(texts)))) != len(values) || slices.ContainsFunc(texts, isLong) {
			t.Errorf("want short, distinct texts: %q", texts)
		}
	}
}

func FuzzDifferencesAreVisible(f *testing.F) {
	f.Add("a\r", `a\r`, uint8(0))
	f.Add("a ", "a", uint8(200))
	f.Fuzz(func(t *testing.T, a, b string, padding uint8) {
		if a == b || !utf8.ValidString(a) || !utf8.ValidString(b) {
			return
		}
		pad := strings.Repeat("x ", int(padding))
		a, b = pad+a+pad, pad+b+pad
		if texts := Contrast("", a, b); texts[0] == texts[1] {
			t.Errorf("both are %q", texts[0])
		}
		lines := DiffValues(a, b)
		if len(lines) == 0 || len(lines) == 2 && lines[0][0] == '-' && lines[1] == "+"+lines[0][1:] {
			t.Errorf("no visible difference: %q", lines)
		}
	})
}

func TestAlignLists(t *testing.T) {
	parse := func(list string) object.Object {
		o, err := object.Parse([]byte(`{"apiVersion":"x.dev/v1","kind":"X","metadata":{"name":"x"},"l":` + list + `}`))
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	for _, c := range [][3]string{
		{`["a","b","c"]`, `["z","a","b","c"]`, `.l[0] null "z";`},
		{`["a","b","c","d"]`, `["a","d"]`, `.l[1] "b" null;.l[2] "c" null;`},
		{`["a","b"]`, `["x","y"]`, `.l[0] "a" "x";.l[1] "b" "y";`},
		{`[{"a.b[1]":[1,2]}]`, `[{"a.b[1]":[0,1,2]}]`, `.l[0]["a.b[1]"][0] null 0;`},
		{`[{"v":[1,2],"x":1},{"v":[3]}]`, `[{"v":[4]},{"v":[1,2],"x":1},{"v":[3]}]`, `.l[0] null {"v":[4]};`},
	} {
		old, got := parse(c[0]), ""
		for _, ch := range AlignLists(old, diff.Compare(api.Kind{}, old.Tree(), parse(c[1]).Tree())) {
			got += fmt.Sprintf("%s %s %s;", ch.Path, encode(ch.Old), encode(ch.New))
		}
		if got != c[2] {
			t.Errorf("%s to %s: got %s, want %s", c[0], c[1], got, c[2])
		}
	}
}
