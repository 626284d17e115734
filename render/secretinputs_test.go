package render_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/render"
)

// renderWithSecret renders a Secret and a ConfigMap with the given expressions as values.
func renderWithSecret(t *testing.T, pw, secret, public string) ([]*render.Bundle, error) {
	program := `function(pw, tag) [
		{apiVersion: 'v1', kind: 'Secret', metadata: {name: 's-' + tag}, stringData: {v: ` + secret + `}},
		{apiVersion: 'v1', kind: 'ConfigMap', metadata: {name: 'c'}, data: {tag: tag, v: ` + public + `}}]`
	return render.All(t.Context(), []render.Target{{Entry: ".", Inputs: map[string]string{"pw": pw}, Offers: map[string]string{"tag": "v7"}}},
		render.AllOptions{Render: frontend.Render, FS: fstest.MapFS{"main.jsonnet": {Data: []byte(program)}}, ClassifyInputs: true, RedactErrors: true})
}

func TestClassifyInputs(t *testing.T) {
	const object = `{"host": "db.internal", "password": "made-up"}`
	for name, c := range map[string]struct {
		pw, secret, public string
		visible            bool
	}{
		"concatenated": {pw: "x", secret: `'pg://' + pw`, public: `''`},
		"base64":       {pw: "made-up", secret: `std.base64('u:' + pw)`, public: `''`},
		"hashed":       {pw: "made-up", secret: `std.md5(pw)`, public: `''`},
		"sliced":       {pw: "u:!!!", secret: `std.split(pw, ':')[1]`, public: `''`},
		"field":        {pw: object, secret: `std.parseJson(pw).password`, public: `std.parseJson(pw).host`},
		"checksum":     {pw: "made-up", secret: `std.asciiUpper(pw)`, public: `std.md5(pw)`},
		"independent":  {pw: "made-up", secret: `'fixed'`, public: `pw`, visible: true},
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
			if got := b.PublicInputs(); got["b:pw"] != want || got["tag"] != "v7" || len(b.Warnings) > 0 {
				t.Errorf("inputs %v, warnings %v", got, b.Warnings)
			}
		})
	}
}

func TestExposedInputsAreRefused(t *testing.T) {
	const object = `{"host": "db.internal", "password": "made-up"}`
	for name, c := range map[string]struct {
		input, value, secret, public string
		isRefused                    bool
	}{
		"in a URL":       {"password", "made-up", `x`, `'pg://u:%s@db' % x`, true},
		"any name":       {"salt", "made-up", `x`, `x`, true},
		"short password": {"pw", "abc", `x`, `'u:' + x`, true},
		"encoded":        {"apiKey", "made-up", `x`, `std.base64('u:' + x)`, true},
		"field":          {"settings", object, `std.parseJson(x).password`, `std.parseJson(x).password`, true},
		"public name":    {"db", "pg://u:made-up@db", `x`, `x`, true},
		"second input":   {"salt", "the-same", `x`, `other`, true},
		"hash suffix":    {"password", "made-up", `x`, `'db-' + std.md5(x)[:10]`, false},
		"coincidence":    {"password", "postgres", `x`, `'postgres:17'`, false},
		"short":          {"tier", "prod", `x`, `x`, false},
		"user":           {"dbUser", "shopkeeper", `x`, `x`, false},
		"address":        {"site", "https://shop.example.com", `x + '/callback'`, `x`, false},
		"address field":  {"settings", object, `std.toString(std.parseJson(x))`, `std.parseJson(x).host`, false},
		"condition":      {"mode", "enabled", `if x == 'enabled' then 'a' else 'b'`, `x`, false},
		"failed probe":   {"size", "medium", `'fixed'`, `{medium: x}[x]`, false},
	} {
		t.Run(name, func(t *testing.T) {
			program := `function(` + c.input + `, other) local x = ` + c.input + `; [
				{apiVersion: 'v1', kind: 'Secret', metadata: {name: 's'}, stringData: {v: ` + c.secret + `}},
				{apiVersion: 'v1', kind: 'ConfigMap', metadata: {name: 'c'}, data: {v: ` + c.public + `}}]`
			targets := []render.Target{{Entry: ".", Inputs: map[string]string{c.input: c.value, "other": "the-same"}}}
			_, err := render.All(t.Context(), targets, render.AllOptions{Render: frontend.Render, FS: fstest.MapFS{"main.jsonnet": {Data: []byte(program)}}, ClassifyInputs: true})
			if (err != nil) != c.isRefused || err != nil && !strings.Contains(err.Error(), "flows into a Secret") {
				t.Errorf("got %v, want a refusal: %t", err, c.isRefused)
			}
		})
	}
}

func TestInputExposedByAnotherUnit(t *testing.T) {
	files := fstest.MapFS{
		"a/main.jsonnet": {Data: []byte(`function(pw) {apiVersion: 'v1', kind: 'Secret', metadata: {name: 's'}, stringData: {v: pw}}`)},
		"b/main.jsonnet": {Data: []byte(`function(pw) {apiVersion: 'v1', kind: 'ConfigMap', metadata: {name: 'c'}, data: {v: 'u:' + pw}}`)},
	}
	inputs := map[string]string{"pw": "made-up"}
	targets := []render.Target{{Unit: "a", Entry: "a", Offers: inputs}, {Unit: "b", Entry: "b", Offers: inputs}}

	_, err := render.All(t.Context(), targets, render.AllOptions{Render: frontend.Render, FS: files, ClassifyInputs: true})
	if err == nil || !strings.Contains(err.Error(), "flows into a Secret") {
		t.Errorf("got %v", err)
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
