package diagram

import (
	"html"
	"regexp"
	"strings"
	"testing"
)

func FuzzLabelsStayText(f *testing.F) {
	for _, s := range []string{"shop/web:80", `a"] --> b["`, "<b>x</b>&lt;", "```\n# title", "%%{init: {}}%%", `\N\`, "fa:fa-car", "direction TB", "#quot;", "\xff\x1b"} {
		f.Add(s)
	}
	mermaid := regexp.MustCompile(`^flowchart LR\n  n0\["((?:[a-zA-Z0-9 /,-]|#\d+;)+)"\]\n  n0 -->\|"([^"]+)"\| n0\n$`)
	dot := regexp.MustCompile(`(?m)^  n0 (-> n0 )?\[label="([^"\\&\n]|\\["\\]|&amp;)*"(, style=solid, color="#\w+")?\]$`)
	f.Fuzz(func(t *testing.T, label string) {
		var d Diagram
		d.AddArrow(label, label, label, Plain)
		m := mermaid.FindStringSubmatch(d.Mermaid())
		if m == nil || m[1] != m[2] || strings.Contains(m[1], "direction ") {
			t.Fatalf("the label became syntax:\n%s", d.Mermaid())
		}
		if got := html.UnescapeString(strings.ReplaceAll(m[1], "#", "&#")); label != "" && got != cleanLabel(label) {
			t.Errorf("Mermaid shows %q, want %q", got, cleanLabel(label))
		}
		if len(dot.FindAllString(d.DOT(), -1)) != 2 || strings.Count(d.DOT(), "\n") != 6 {
			t.Errorf("the label became syntax:\n%s", d.DOT())
		}
	})
}
