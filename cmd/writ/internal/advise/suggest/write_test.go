package suggest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/advise/proof"
	"github.com/writ-dev/writ/cmd/writ/internal/source/declare"
	"github.com/writ-dev/writ/render/project"
)

func TestCheckEffectAcceptsOnlyIntendedChange(t *testing.T) {
	formatConfigMap := func(namespace, name, color string) string {
		return fmt.Sprintf("---\n{apiVersion: v1, kind: ConfigMap, metadata: {namespace: %s, name: %s}, data: {color: %s}}\n", namespace, name, color)
	}
	old := formatConfigMap("shop", "old", "red")
	added := formatConfigMap("shop", "new", "red")

	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "a.yaml"), []byte(old), 0o644))
	source, err := project.Open(project.Config{Path: dir, Boundary: dir})
	check(t, err)

	editor := proof.NewEditor(source)
	before, err := editor.Render(t.Context(), nil)
	check(t, err)

	for _, c := range []struct{ name, text, wantError string }{
		{"the intended document", old + added, ""},
		{"no effect", old + "# note\n", "would not add it"},
		{"another document changes", formatConfigMap("shop", "old", "blue") + added, "would also change"},
		{"another document is lost", added, "would also change"},
		{"the wrong namespace", old + formatConfigMap("blog", "new", "red"), "would also change"},
		{"an invalid document", old + formatConfigMap("shop", "new", "[red]"), "would fail its check"},
	} {
		t.Run(c.name, func(t *testing.T) {
			after, err := editor.Render(t.Context(), map[string][]byte{"a.yaml": []byte(c.text)})
			check(t, err)

			err = checkEffect(before, after, "", []object.Key{api.ConfigMap.Key("shop", "new")})
			if (err != nil) != (c.wantError != "") || !strings.Contains(fmt.Sprint(err), c.wantError) {
				t.Errorf("got the error %v, want %q", err, c.wantError)
			}
		})
	}
}

func TestEditKeepsOtherText(t *testing.T) {
	insertPort := func(s declare.Source) (declare.Insertion, bool) {
		return s.InsertField(s.Root, nil, declare.Field{Path: []string{"port"}, Value: "80"})
	}

	for _, c := range []struct{ name, file, text, want, wantError string }{
		{name: "a comment", file: "a.yaml", text: "name:   web # note\n", want: "name:   web # note\nport: 80\n"},
		{name: "a byte order mark", file: "a.yaml", text: "\uFEFFname: web\n", want: "\uFEFFname: web\nport: 80\n"},
		{name: "Windows line endings", file: "a.yaml", text: "name: web\r\n", want: "name: web\r\nport: 80\r\n"},
		{name: "a vendored file", file: "vendor/a.yaml", text: "name: web\n", wantError: "is vendored"},
		{name: "another encoding", file: "a.yaml", text: "name: caf\xe9\n", wantError: "is not UTF-8"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := edit{file: c.file, steps: []step{insertPort}}.apply([]byte(c.text))
			if (err != nil) != (c.wantError != "") || !strings.Contains(fmt.Sprint(err), c.wantError) {
				t.Fatalf("got the error %v, want %q", err, c.wantError)
			}
			if string(got) != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
