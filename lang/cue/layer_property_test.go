package cue_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
	"github.com/writ-dev/writ/stdlib"
)

// valueDetours lead from the expression %s to the same value. structDetours do so for a struct.
var (
	valueDetours  = []string{"%s", "%s & >0", "{v: %s}.v", "[%s][0]", "(%s)"}
	structDetours = []string{"%s", "%s & {}", "{%s}", "{if true {%s}}", "{v: %s}.v", "{[string]: %s, v: _}.v"}
)

// formatLayer returns the declarations of a package whose #S extends base. Unless the default
// is 0, #S has it behind a random number of references.
func formatLayer(random *rand.Rand, base string, replicas int) string {
	var text strings.Builder
	follow := func(prefix, first string, detours []string) string {
		name := prefix + "0"
		fmt.Fprintf(&text, "%s: %s\n", name, first)

		for i := range random.IntN(12) {
			next := fmt.Sprint(prefix, i+1)
			fmt.Fprintf(&text, "%s: "+detours[random.IntN(len(detours))]+"\n", next, name)
			name = next
		}
		return name
	}

	own := "{...}"
	if replicas > 0 {
		value := fmt.Sprintf("*%d | int", replicas)
		if random.IntN(2) == 0 {
			value = follow("_value", value, valueDetours)
		}
		own = "{replicas: " + value + ", ...}"
	}

	operands := []string{follow("_base", base, structDetours), own}
	random.Shuffle(2, func(i, j int) { operands[i], operands[j] = operands[j], operands[i] })
	fmt.Fprintf(&text, "#S: %s\n", follow("_both", strings.Join(operands, " & "), structDetours))
	return text.String()
}

// The order in which CUE meets defaults depends on the references before them. A very long
// chain may be refused, but it must never let a lower default win.
func TestImporterWinsBehindReferences(t *testing.T) {
	const programs = 300
	refused := 0

	for seed := range uint64(programs) {
		random := rand.New(rand.NewPCG(seed, 0))
		files := fstest.MapFS{"cue.mod/module.cue": {Data: []byte(`module: "example.test", language: version: "v0.17.0"`)}}

		want := 0
		layers := 2 + random.IntN(3)
		head, base := "", "{...}"
		var listing string

		for layer := range layers {
			replicas := 0
			if layer == 0 || random.IntN(4) > 0 {
				replicas = layer + 2
				want = replicas
			}

			name := fmt.Sprint("p", layer)
			source := "package " + name + "\n" + head + formatLayer(random, base, replicas)
			if layer == layers-1 {
				source += "out: #S & {}\n"
			}

			files[name+"/a.cue"] = &fstest.MapFile{Data: []byte(source)}
			listing += source
			head, base = fmt.Sprintf("import %q\n", "example.test/"+name), name+".#S"
		}

		p := lang.Program{FS: files, Entry: fmt.Sprint("p", layers-1), Library: stdlib.FS()}
		result, err := cue.Evaluator{}.Eval(t.Context(), p)
		switch {
		case err != nil && strings.Contains(err.Error(), "conflicting defaults"):
			refused++
		case err != nil:
			t.Errorf("seed %d: %v\n%s", seed, err, listing)
		case result.Value.Get("out", "replicas").Text != fmt.Sprint(want):
			t.Errorf("seed %d: got %s, want %d replicas\n%s", seed, result.Value.AppendJSON(nil), want, listing)
		}
	}

	if refused > programs/100 {
		t.Errorf("%d of %d programs were refused", refused, programs)
	}
}
