package tool

import (
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// parsePrinted reads text as if helm or kustomize had printed it.
func parsePrinted(t *testing.T, text string) []printed {
	t.Helper()
	output, err := parseOutput([]byte(text), func(string) diag.Position { return diag.Position{File: "template.yaml"} })
	if err != nil {
		t.Fatal(err)
	}
	return output
}

func wantDocuments(t *testing.T, got []lang.Value, want string) {
	t.Helper()
	gotJSON := lang.Value{Kind: lang.List, Items: got}.AppendJSON(nil)
	wantJSON := lang.Value{Kind: lang.List, Items: listValues(parsePrinted(t, want))}.AppendJSON(nil)
	if string(gotJSON) != string(wantJSON) {
		t.Errorf("got %s, want %s", gotJSON, wantJSON)
	}
}

// The expected values follow Flux's post-build substitution.
func TestSubstituteVariables(t *testing.T) {
	const exempt = "metadata: {annotations: {kustomize.toolkit.fluxcd.io/substitute: disabled}}\na: ${NAME}"
	variables := &lang.Variables{Values: map[string]string{"NAME": "shop", "COUNT": "3", "NESTED": "${NAME}", "BROKEN": "*swordfish"}}

	for _, c := range []struct {
		name, text string
		// want is empty if the substitution fails.
		want string
	}{
		{"a variable", "a: ${NAME}-db", "a: shop-db"},
		{"a value changes the type", "a: ${COUNT}", "a: 3"},
		{"a default", "a: ${OTHER:=x}\nb: ${NAME:=x}", "a: x\nb: shop"},
		{"a substring", "a: ${NAME:1:2}", "a: ho"},
		{"an escape", "a: $${NAME}", "a: ${NAME}"},
		{"no braces", "a: $NAME", "a: $NAME"},
		{"a value is not expanded again", "a: ${NESTED}", "a: ${NAME}"},
		{"an exempt document", exempt, exempt},
		{"an undefined variable is unknown", "a: ${OTHER}", "a: " + lang.NewUnknown("OTHER")},
		{"an unclosed brace", "a: ${NAME", ""},
		{"a value breaks the YAML", "a: ${BROKEN}", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := substituteVariables(newReader(nil), parsePrinted(t, c.text), lang.Overrides{Variables: variables})
			if (err != nil) != (c.want == "") {
				t.Fatalf("got the error %v, want %q", err, c.want)
			}

			if err == nil {
				wantDocuments(t, got, c.want)
			} else if strings.Contains(err.Error(), "swordfish") {
				t.Errorf("the error shows the value of a variable: %v", err)
			}
		})
	}
}

func TestVerifyFindsUnstableFields(t *testing.T) {
	formatSecret := func(name, data string) string {
		return "---\n{kind: Secret, metadata: {name: " + name + "}, data: {" + data + "}}\n"
	}
	a := formatSecret("a", "key: swordfish")
	b := formatSecret("b", "")

	for _, c := range []struct {
		name, first, second string
		want                []string
	}{
		{"equal runs", a + b, a + b, nil},
		{"another order", a + b, b + a, nil},
		{"a random value", a, formatSecret("a", "key: other"), []string{".data.key"}},
		{"a random key", a, formatSecret("a", "other: swordfish"), []string{".data"}},
		{"a random name", formatSecret("a-x1", ""), formatSecret("a-y2", ""), []string{".metadata.name"}},
		{"only the first run has a document", a + b, a, []string{""}},
		{"only the second run has a document", a, a + b, []string{""}},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := Renderings{listValues(parsePrinted(t, c.first)), listValues(parsePrinted(t, c.second))}.Verify()

			var got []string
			for _, d := range diag.From(err) {
				got = append(got, d.Path)
			}

			if !slices.Equal(got, c.want) {
				t.Errorf("got the fields %q, want %q", got, c.want)
			}
			if err != nil && strings.Contains(err.Error(), "swordfish") {
				t.Errorf("the error shows a value: %v", err)
			}
		})
	}
}

func TestSeparateHooks(t *testing.T) {
	formatJob := func(name, events, image string) string {
		return "---\n{kind: Job, metadata: {name: " + name + ", annotations: {helm.sh/hook: '" + events + "'}}, image: " + image + "}\n"
	}
	install := formatJob("a", "pre-install", "v1")

	for _, c := range []struct{ name, second, want string }{
		{"equal hooks become one", formatJob("a", "pre-upgrade", "v1"), formatJob("a", "pre-install,pre-upgrade", "v1")},
		{"a different hook is renamed", formatJob("a", "pre-upgrade", "v2"), install + formatJob("a-pre-upgrade", "pre-upgrade", "v2")},
		{"a conflict in one event remains", formatJob("a", "pre-install", "v2"), install + formatJob("a", "pre-install", "v2")},
		{"another name", formatJob("b", "pre-upgrade", "v1"), install + formatJob("b", "pre-upgrade", "v1")},
	} {
		t.Run(c.name, func(t *testing.T) {
			wantDocuments(t, new(chartFiles).separateHooks(listValues(parsePrinted(t, install+c.second))), c.want)
		})
	}
}
