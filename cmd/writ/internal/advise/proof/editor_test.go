package proof_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cmd/writ/internal/advise/proof"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render/project"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func formatConfigMap(name, data string) string {
	return "---\n{apiVersion: v1, kind: ConfigMap, metadata: {namespace: shop, name: " + name + "}, data: {" + data + "}}\n"
}

var original = formatConfigMap("a", "color: red")

// workspace is a project with the files a.yaml and b.yaml.
type workspace struct {
	*proof.Editor
	t      *testing.T
	dir    string
	before *proof.Draft
}

// newWorkspace gives b.yaml a ConfigMap with the given data.
func newWorkspace(t *testing.T, data string) *workspace {
	t.Helper()
	w := &workspace{t: t, dir: t.TempDir()}
	w.writeFile("writ.yaml", "name: shop\n")
	w.writeFile("a.yaml", original)
	w.writeFile("b.yaml", formatConfigMap("b", data))

	source, err := project.Open(project.Config{Path: w.dir, Boundary: w.dir})
	check(t, err)

	w.Editor = proof.NewEditor(source)
	w.before, err = w.Render(t.Context(), nil)
	check(t, err)
	return w
}

func (w *workspace) writeFile(name, text string) {
	w.t.Helper()
	check(w.t, os.WriteFile(filepath.Join(w.dir, name), []byte(text), 0o644))
}

func (w *workspace) wantFile(name, want string) {
	w.t.Helper()
	got, err := os.ReadFile(filepath.Join(w.dir, name))
	if string(got) != want || err != nil {
		w.t.Errorf("%s: got %q and %v, want %q", name, got, err, want)
	}
}

// renderEdit replaces a.yaml in memory.
func (w *workspace) renderEdit(text string) *proof.Draft {
	w.t.Helper()
	_, err := w.ReadOriginal("a.yaml")
	check(w.t, err)

	draft, err := w.Render(w.t.Context(), map[string][]byte{"a.yaml": []byte(text)})
	check(w.t, err)
	return draft
}

func TestListChanges(t *testing.T) {
	for _, c := range []struct {
		name, text string
		want       []string
	}{
		{"a comment", "# note\n" + original, nil},
		{"a changed field", formatConfigMap("a", "color: blue"), []string{"a.data.color"}},
		{"an added field", formatConfigMap("a", "color: red, size: big"), []string{"a.data.size"}},
		{"a removed field", formatConfigMap("a", ""), []string{"a.data.color"}},
		{"an added document", original + formatConfigMap("c", ""), []string{"c"}},
		{"a renamed document", formatConfigMap("c", "color: red"), []string{"a", "c"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorkspace(t, "")

			var got []string
			for _, change := range w.before.ListChanges(w.renderEdit(c.text)) {
				got = append(got, change.Key.Name+change.Path)
			}

			if !slices.Equal(got, c.want) {
				t.Errorf("got the changes %q, want %q", got, c.want)
			}
			w.wantFile("a.yaml", original)
		})
	}
}

func TestCheckProblemsRejectsOnlyNewErrors(t *testing.T) {
	const invalid = "color: [red]"

	for _, c := range []struct {
		name, neighbor, edit string
		isRejected           bool
	}{
		{"a valid edit", "", "color: blue", false},
		{"a new error", "", invalid, true},
		{"an earlier error", invalid, "color: blue", false},
		{"the same error in another document", invalid, invalid, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorkspace(t, c.neighbor)

			err := w.before.CheckProblems(w.renderEdit(formatConfigMap("a", c.edit)))
			if (err != nil) != c.isRejected {
				t.Errorf("got the error %v, want one: %t", err, c.isRejected)
			}
		})
	}
}

func TestSaveWritesAllOrNothing(t *testing.T) {
	edited := formatConfigMap("a", "color: blue")

	for _, c := range []struct {
		name string
		// The user saves text as file between the proof and Save.
		file, text      string
		want, wantError string
	}{
		{"an unrelated file changes", "notes.txt", "text", edited, ""},
		{"the edited file changes", "a.yaml", "# mine\n" + original, "# mine\n" + original, "has changed since it was read"},
		{"another document changes", "b.yaml", formatConfigMap("b", "color: green"), original, "would also change"},
		{"another file breaks", "b.yaml", "kind: [", original, "nothing was written"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorkspace(t, "")
			draft := w.renderEdit(edited)
			w.writeFile(c.file, c.text)

			err := w.Save(t.Context(), draft)
			if (err != nil) != (c.wantError != "") || !strings.Contains(fmt.Sprint(err), c.wantError) {
				t.Errorf("got the error %v, want %q", err, c.wantError)
			}

			w.wantFile("a.yaml", c.want)
			w.wantFile(c.file, c.text)
		})
	}
}

func TestIsVendored(t *testing.T) {
	for _, c := range []struct {
		name, file, text string
		want             bool
	}{
		{"a Jsonnet package", "vendor/lib/main.libsonnet", "", true},
		{"a nested CUE package", "shop/cue.mod/pkg/a.cue", "", true},
		{"a copy with the header", "lib/app.cue", lang.VendoredHeader + "\n", true},
		{"a similar directory", "my-vendor/a.cue", "", false},
		{"a similar file", "vendor.cue", "", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := proof.IsVendored(c.file, []byte(c.text)); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}
