package render_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render"
)

// renderWithSecret renders a Secret and a ConfigMap with the given expressions as values.
func renderWithSecret(t *testing.T, pw, secret, public string) ([]*render.Bundle, error) {
	program := `function(pw, tag) [
		{apiVersion: 'v1', kind: 'Secret', metadata: {name: 's-' + tag}, stringData: {v: ` + secret + `}},
		{apiVersion: 'v1', kind: 'ConfigMap', metadata: {name: 'c'}, data: {tag: tag, v: ` + public + `}}]`
	return render.All(t.Context(), []render.Target{{Entry: ".", Inputs: map[string]string{"pw": pw}, Offers: map[string]string{"tag": "v7"}}},
		render.AllOptions{FS: fstest.MapFS{"main.jsonnet": {Data: []byte(program)}}, ClassifyInputs: true, RedactErrors: true})
}

func TestClassifyInputs(t *testing.T) {
	const object = `{"host": "db.internal", "password": "made-up"}`
	for name, c := range map[string]struct {
		pw, secret, public string
		visible            bool
		warnings           int
	}{
		"concatenated":  {pw: "x", secret: `'pg://' + pw`, public: `''`},
		"base64":        {pw: "made-up", secret: `std.base64('u:' + pw)`, public: `''`},
		"hashed":        {pw: "made-up", secret: `std.md5(pw)`, public: `''`},
		"sliced":        {pw: "u:!!!", secret: `std.split(pw, ':')[1]`, public: `''`},
		"field":         {pw: object, secret: `std.parseJson(pw).password`, public: `std.parseJson(pw).host`},
		"exposed field": {pw: object, secret: `std.parseJson(pw).password`, public: `std.parseJson(pw).password`, warnings: 1},
		"checksum":      {pw: "made-up", secret: `std.asciiUpper(pw)`, public: `std.md5(pw)`, warnings: 1},
		"independent":   {pw: "made-up", secret: `'fixed'`, public: `pw`, visible: true},
	} {
		t.Run(name, func(t *testing.T) {
			all, err := renderWithSecret(t, c.pw, c.secret, c.public)
			if err != nil {
				t.Fatal(err)
			}
			other := &render.Bundle{Inputs: map[string]string{"pw": "of another unit"}}
			b, err := render.Merge([]render.Target{{Unit: "a"}, {Unit: "b"}}, []*render.Bundle{other, all[0]})
			if err != nil {
				t.Fatal(err)
			}
			want := render.Redacted
			if c.visible {
				want = c.pw
			}
			if got := b.PublicInputs(); got["b:pw"] != want || got["tag"] != "v7" || len(b.Warnings) != c.warnings {
				t.Errorf("inputs %v, warnings %v", got, b.Warnings)
			}
		})
	}
}

func TestErrorsRedactInputs(t *testing.T) {
	for expression, pw := range map[string]string{
		`pw`:                             "made-up",
		`std.base64('u:' + pw)`:          "made-up",
		`std.parseJson(pw).password[1:]`: `{"password": "made-up"}`,
	} {
		_, err := renderWithSecret(t, pw, `error 'rejected ' + `+expression+` + ' here'`, `''`)
		if err == nil || !strings.Contains(err.Error(), "rejected (secret) here") {
			t.Errorf("%s: %v", expression, err)
		}
	}
}
