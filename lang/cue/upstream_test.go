package cue

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/cuecontext"
)

// These tests pin how CUE's internal vertices behave, which this package reaches
// through Value.Core. When an upgrade breaks one, its message names the code to
// adapt. The error_*.txtar cases cover the messages that errors.go matches.

const upstreamSource = `
a: {x: 1}
a: {y: *2 | int}
b: a
c: *"one" | "two"
_hidden: 1
#Definition: 1
optional?: 1
`

func TestUpstreamArcs(t *testing.T) {
	got := map[string]string{}
	for p, v := range new(exporter).parts(cuecontext.New().CompileString(upstreamSource)) {
		text, err := v.MarshalJSON()
		if err != nil {
			t.Fatal(err)
		}
		got[p.name] = string(text)
	}
	if want := map[string]string{"a": `{"x":1,"y":2}`, "b": `{"x":1,"y":2}`, "c": `"one"`}; !maps.Equal(got, want) {
		t.Errorf("CUE's arcs give %v, want %v: adapt exporter.parts in private.go", got, want)
	}
}

func TestUpstreamVertices(t *testing.T) {
	root := cuecontext.New().CompileString(upstreamSource)
	a, again, b := root.LookupPath(cue.ParsePath("a")), root.LookupPath(cue.ParsePath("a")), root.LookupPath(cue.ParsePath("b"))
	if a.Core().V != again.Core().V || a.Core().V == b.Core().V || cue.Dereference(b).Core().V != a.Core().V {
		t.Error("a CUE vertex no longer identifies one field: adapt findNode in private.go")
	}
	var lines []int
	for c := range a.Core().V.LeafConjuncts() {
		lines = append(lines, c.Elem().Source().Pos().Line())
	}
	if !slices.Equal(lines, []int{2, 3}) {
		t.Errorf("CUE's conjuncts are on lines %v, want 2 and 3: adapt listExpressions in private.go", lines)
	}
}

func TestPrivateAPIStaysInOneFile(t *testing.T) {
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}

	private := regexp.MustCompile(`\.Core\(\)|unwrapNode\(|\.SetLayer\(`)
	var users []string
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(name, "_test.go") && private.Match(text) {
			users = append(users, name)
		}
	}

	if !slices.Equal(users, []string{"private.go"}) {
		t.Errorf("%v use CUE's private API, want only private.go", users)
	}
}
