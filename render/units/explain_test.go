package units_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/cache"
	"github.com/writ-dev/writ/render/units"
)

func TestExplanationsAreCachedUntilTheyCanChange(t *testing.T) {
	dir := t.TempDir()
	store, err := cache.Open(t.TempDir(), "build")
	if err != nil {
		t.Fatal(err)
	}

	const source = "_env: string @tag(env)\na: \"<\\(_env)>\"\nb: 1\n"
	for _, step := range []struct {
		name, source, env, path string
		want                    int
	}{
		{"first", source, "dev", ".a", 1},
		{"unchanged", source, "dev", ".a", 0},
		{"another input", source, "prod", ".a", 1},
		{"another field", source, "dev", ".b", 1},
		{"moved lines", "\n" + source, "dev", ".a", 1},
	} {
		if err := os.WriteFile(filepath.Join(dir, "a.cue"), []byte(step.source), 0o644); err != nil {
			t.Fatal(err)
		}

		o := render.Options{FS: os.DirFS(dir), Inputs: map[string]string{"env": step.env}}
		want, err := frontend.Explain(t.Context(), o, []string{step.path})
		if err != nil {
			t.Fatal(err)
		}

		evaluations := 0
		session := store.Session(dir, o.FS, nil)
		o.Evaluators = units.CacheExplanations(session, map[render.Language]lang.Evaluator{
			render.CUE: counting{frontend.NewEvaluators()[render.CUE], &evaluations},
		})

		got, err := frontend.Explain(t.Context(), o, []string{step.path})
		if difference := cmp.Diff(want, got); err != nil || difference != "" || evaluations != step.want {
			t.Errorf("%s: got %d evaluations, want %d; error: %v\n%s", step.name, evaluations, step.want, err, difference)
		}
		if err := session.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
