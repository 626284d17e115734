package tool

import (
	"bytes"
	"testing"
)

var keysCases = map[string]string{
	`{{ range keys .a }}keys{{ end }}`:             `{{ range keys .a  | sortAlpha }}keys{{ end }}`,
	`{{- .a | keys | first -}}`:                    `{{- .a | keys  | sortAlpha | first -}}`,
	`{{ $k := keys (.a | default dict) -}}`:        `{{ $k := keys (.a | default dict)  | sortAlpha -}}`,
	`{{define "x"}}{{f (keys (g ")|}}"))}}{{end}}`: `{{define "x"}}{{f (keys (g ")|}}") | sortAlpha )}}{{end}}`,
	`{{ .keys }} {{ "keys .a" }} {{/* keys */}}`:   `{{ .keys }} {{ "keys .a" }} {{/* keys */}}`,
	`{{ keys .a`: `{{ keys .a`,
}

func TestSortKeys(t *testing.T) {
	for text, want := range keysCases {
		if got := string(sortKeys([]byte(text))); got != want {
			t.Errorf("sortKeys(%s) = %s, want %s", text, got, want)
		}
	}
}

func FuzzSortKeys(f *testing.F) {
	for text := range keysCases {
		f.Add([]byte(text))
	}

	f.Fuzz(func(t *testing.T, text []byte) {
		sorted := sortKeys(text)
		_, before := parseTemplate(text)
		_, after := parseTemplate(sorted)
		if (before == nil) != (after == nil) || bytes.Count(text, []byte("\n")) != bytes.Count(sorted, []byte("\n")) {
			t.Errorf("%q (%v) became %q (%v)", text, before, sorted, after)
		}
	})
}
