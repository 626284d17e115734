package tool

import (
	"testing"
)

func TestIgnoreRules(t *testing.T) {
	for _, c := range []struct {
		rules, name string
		isDir, want bool
	}{
		{"docs/", "a/docs", true, true},
		{"docs/", "docs", false, false},
		{"/a.txt", "b/a.txt", false, false},
		{"\ufeff /a.txt\r\n", "a.txt", false, true},
		{"b/*.txt", "c/b/a.txt", false, false},
		{"#a", "#a", false, false},
		{"*.txt\n!a.txt", "a.txt", false, true},
		{"!a.txt", "b.txt", false, true},
	} {
		if got := parseIgnoreRules(c.rules).excludes(c.name, c.isDir); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func FuzzIgnoreRules(f *testing.F) {
	f.Add("docs/\n![a", "docs")
	f.Fuzz(func(t *testing.T, text, name string) {
		if parseIgnoreRules(text).excludes(name, true) && !parseIgnoreRules(text+"\n!*").excludes(name, true) {
			t.Errorf("a rule after %q includes %q again", text, name)
		}
	})
}
