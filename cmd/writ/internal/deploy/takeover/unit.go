package takeover

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/source/declare"
	"github.com/writ-dev/writ/render"
)

// unit has the fields of a unit that a takeover writes.
type unit struct {
	Entry string            `json:"entry,omitempty"`
	Chart map[string]string `json:"chart,omitempty"`
	Helm  struct {
		Values      []string `json:"values,omitempty"`
		KubeVersion string   `json:"kubeVersion,omitempty"`
		APIVersions []string `json:"apiVersions,omitempty"`
	} `json:"helm,omitzero"`
}

// writer adds files to a project, and replaces none.
type writer struct {
	ui   *terminal.Printer
	root *os.Root
}

func (w writer) create(name string, data []byte, mode fs.FileMode) error {
	if err := w.root.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}

	file, err := w.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if errors.Is(err, fs.ErrExist) {
		return newError("move it away, or choose another directory", "%s exists already", filepath.Join(w.root.Name(), name))
	}
	if err != nil {
		return err
	}

	_, err = file.Write(data)
	return cmp.Or(err, file.Close())
}

// writeChart makes u name the chart: the repository or the local copy in source, or else that of Helm's record.
func (w writer) writeChart(r *release, source string, u *unit) error {
	if strings.Contains(source, "://") {
		name := r.readChartField("name")
		u.Chart = map[string]string{"repository": strings.TrimSuffix(source, "/"+name), "name": name, "version": r.readChartField("version")}
		return nil
	}

	u.Entry = path.Join("charts", r.Name)
	files := map[string][]byte{}
	var err error
	switch {
	case source == "":
		files, err = r.listChartFiles()
	case strings.HasSuffix(source, ".tgz"):
		u.Entry += ".tgz"
		files["."], err = os.ReadFile(source)
	default:
		err = fs.WalkDir(os.DirFS(source), ".", func(name string, e fs.DirEntry, err error) error {
			if err == nil && e.Name() == ".git" && e.IsDir() {
				return fs.SkipDir
			}
			if err == nil && !e.IsDir() {
				files[name], err = fs.ReadFile(os.DirFS(source), name)
			}
			return err
		})
	}

	for _, name := range slices.Sorted(maps.Keys(files)) {
		if !fs.ValidPath(name) {
			return newError("pass the chart with --chart", "Helm's record has a file outside the chart: %q", name)
		}
		if err == nil {
			err = w.create(path.Join(u.Entry, name), files[name], 0o644)
		}
	}
	if err == nil {
		w.ui.Step("wrote", "%s", u.Entry)
	}
	return err
}

// writeValues keeps credentials out of Git: it encrypts them if sops has a rule for their file.
func (w writer) writeValues(ctx context.Context, r *release, u *unit) error {
	public, hidden := r.splitValues()
	plain, secret := r.Name+".values.yaml", r.Name+".secret.yaml"

	text, err := yaml.Marshal(public)
	if err := cmp.Or(err, w.create(plain, text, 0o644)); err != nil {
		return err
	}
	w.ui.Step("wrote", "%s", plain)
	if u.Helm.Values = []string{plain}; len(hidden) == 0 {
		return nil
	}

	u.Helm.Values = append(u.Helm.Values, secret)
	text, err = yaml.Marshal(hidden)
	if err := cmp.Or(err, w.create(secret, text, 0o600)); err != nil {
		return err
	}

	encrypt := exec.CommandContext(ctx, "sops", "encrypt", "--in-place", secret)
	encrypt.Dir = w.root.Name()
	if encrypt.Run() == nil {
		w.ui.Step("wrote", "%s, encrypted with sops", secret)
		return nil
	}

	ignored, _ := w.root.ReadFile(".gitignore") // there may be none
	w.ui.Step("wrote", "%s with credentials in clear, and listed it in .gitignore; to commit it, encrypt it with sops and remove that line", secret)
	return w.root.WriteFile(".gitignore", fmt.Appendf(ignored, "\n/%s\n", secret), 0o644)
}

// setField adds a field to the project file.
func (w writer) setField(value any, names ...string) error {
	text, readErr := w.root.ReadFile(render.ProjectFile)
	encoded, err := json.Marshal(value)
	if err := cmp.Or(readErr, err); err != nil {
		return err
	}

	flow := flowKey.ReplaceAllString(strings.ReplaceAll(string(encoded), `,"`, `, "`), "$1: ")
	source := declare.Scan(render.ProjectFile, string(text))
	insertion, isAdded := source.InsertField(source.FindTop(), nil, declare.Field{Path: names, Value: flow})
	if !isAdded {
		return nil // it has that setting
	}
	return w.root.WriteFile(render.ProjectFile, []byte(source.Apply(insertion)), 0o644)
}

var flowKey = regexp.MustCompile(`"(\w+)":`)
