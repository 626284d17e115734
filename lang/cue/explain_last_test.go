package cue_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
)

func TestExplanationUsesTheLastValueOnlyIfItIsCurrent(t *testing.T) {
	const source = "_env: string @tag(env)\nweb: app.#Worker & {name: _env, image: \"web:1\"}\nother: 1"
	newProgram := func(source, env string) lang.Program {
		p := newSingleFile(source)
		p.Inputs = map[string]string{"env": env}
		return p
	}

	for _, c := range []struct {
		name     string
		question lang.Program
		isReused bool
	}{
		{"the same program", newProgram(source, "dev"), true},
		{"another input", newProgram(source, "prod"), false},
		{"an edited file", newProgram("\n"+source, "dev"), false},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := cue.Reusing()
			if _, err := e.Eval(t.Context(), newProgram(source, "dev")); err != nil {
				t.Fatal(err)
			}

			p := c.question
			p.Explain = []string{".web.documents.deployment.metadata.name", ".web.documents.deployment.spec.replicas"}
			p.OnlyExplained = true

			want, err := cue.Evaluator{}.Eval(t.Context(), p)
			if err != nil {
				t.Fatal(err)
			}
			got, err := e.Eval(t.Context(), p)
			if err != nil {
				t.Fatal(err)
			}
			if difference := cmp.Diff(want.Explained, got.Explained); difference != "" {
				t.Error(difference)
			}

			// A new evaluation leaves out the field that the question does not need.
			if _, isReused := got.Value.Field("other"); isReused != c.isReused {
				t.Errorf("the last value was reused: %t, want %t", isReused, c.isReused)
			}
		})
	}
}
