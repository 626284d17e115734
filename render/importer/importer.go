// Package importer converts YAML manifests to a CUE project. It writes the project
// only after rendering it and finding the same documents.
package importer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/atomicfile"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/locate"
	"github.com/writ-dev/writ/render/project"
)

const code = "IMPORT"

// Options say what to import.
type Options struct {
	// Paths are files, directories, or "-" for standard input.
	Paths []string
	// Dir receives the project. It must be empty or absent.
	Dir     string
	Runtime project.Runtime
	Limits  render.Limits
}

// Result describes a project that was written.
type Result struct {
	Files     []string `json:"files"`
	Documents int      `json:"documents"`
	// Digest is that of the rendered project.
	Digest string `json:"digest"`
	// Notes name everything that was left out, and files with Secrets.
	Notes []string `json:"notes,omitempty"`
}

type importer struct {
	Options
	Result
}

// Import converts the manifests, verifies the project and writes it.
func Import(ctx context.Context, o Options) (*Result, error) {
	if entries, err := os.ReadDir(o.Dir); len(entries) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, diag.List{{Code: code, Message: o.Dir + " is not an empty directory", Hint: "name a new directory with --out"}}
	}
	im := importer{Options: o}
	var documents []render.Document
	for _, name := range o.Paths {
		found, err := im.readPath(ctx, name)
		if err != nil {
			return nil, err
		}
		documents = append(documents, found...)
	}
	if i := slices.IndexFunc(documents, render.Document.IsEncrypted); i >= 0 {
		return nil, diag.List{{
			Code: code, Object: documents[i].Object.Key().String(), Message: "is encrypted by SOPS, and could not be decrypted after the conversion",
			Hint: "import the other files, and add this one to the project as a YAML unit",
		}}
	}
	documents, err := im.cleanExports(documents)
	if err != nil {
		return nil, err
	}
	if documents, err = render.Unite(documents); err != nil {
		return nil, err
	}
	if len(documents) == 0 {
		return nil, diag.List{{Code: code, Message: "nothing to import: the cluster generates all of these objects", Hint: "export their owners, such as Deployments"}}
	}
	files, err := generateFiles(documents)
	if err != nil {
		return nil, err
	}
	if err := im.verifyFiles(ctx, files, documents); err != nil {
		return nil, err
	}
	if files[secretFile] != nil {
		im.addNote("%s holds Secrets in plain text: do not commit it", filepath.Join(o.Dir, secretFile))
	}
	if im.Files, err = writeFiles(o.Dir, files); err != nil {
		return nil, err
	}
	return &im.Result, nil
}

func (im *importer) addNote(format string, args ...any) {
	im.Notes = append(im.Notes, fmt.Sprintf(format, args...))
}

func (im *importer) newConfig(name string) project.Config {
	return project.Config{Path: name, Runtime: im.Runtime, Settings: project.Settings{Limits: im.Limits}, Mode: project.SkipMerge}
}

// readPath returns documents as they are written, whatever project they are in.
func (im *importer) readPath(ctx context.Context, name string) (documents []render.Document, _ error) {
	p, err := project.Open(im.newConfig(strings.TrimSuffix(name, "...")))
	if err != nil {
		return nil, err
	}
	p.File = &render.Project{Entry: p.File.Entry, Limits: p.File.Limits}
	if p.Entry == "" {
		if p.Targets, err = im.listManifests(p.Path); err != nil {
			return nil, err
		}
	}
	r, err := p.Load(ctx)
	if err != nil {
		return nil, err
	}
	for _, program := range r.Programs {
		if len(program.Bundle.Documents) == 0 {
			im.addNote("skipped %s: it has no manifests", filepath.Join(p.Path, program.Target.Entry))
		}
		for _, d := range program.Bundle.Documents {
			d.Origin.Pos = locate.From(p.Root)(d.Origin.Pos)
			documents = append(documents, d)
		}
	}
	return documents, nil
}

// listManifests finds the YAML files, charts and kustomizations below dir.
func (im *importer) listManifests(dir string) (targets []render.Target, _ error) {
	fsys := os.DirFS(filepath.Clean(dir))
	err := fs.WalkDir(fsys, ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && name != "." && path.Base(name)[0] == '.':
			im.addNote("skipped %s: it is hidden", filepath.Join(dir, name))
			return fs.SkipDir
		case e.IsDir():
			if language, _ := render.Detect(fsys, name); language == render.Helm || language == render.Kustomize {
				targets = append(targets, render.Target{Entry: name})
				return fs.SkipDir
			}
		case yaml.Holds(e.Name()):
			targets = append(targets, render.Target{Entry: name, Optional: true})
		default:
			im.addNote("skipped %s: it is not a manifest file", filepath.Join(dir, name))
		}
		return nil
	})
	if err == nil && len(targets) == 0 {
		err = diag.List{{Code: code, Message: "no .yaml, .yml or .json files in " + dir}}
	}
	return targets, err
}

// verifyFiles renders the project in a temporary directory and compares it with want.
func (im *importer) verifyFiles(ctx context.Context, files map[string][]byte, want []render.Document) error {
	dir, err := os.MkdirTemp("", "writ-import-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if _, err := writeFiles(dir, files); err != nil {
		return err
	}
	r, err := project.Load(ctx, im.newConfig(dir))
	if err != nil {
		return fmt.Errorf("render the generated project: %w", err)
	}
	source, got := &render.Bundle{Documents: want}, r.Programs[0].Bundle
	if !bytes.Equal(source.JSONLines(), got.JSONLines()) {
		d := diag.Diagnostic{Code: code, Message: "renders differently as CUE; nothing was written", Hint: "keep this document in YAML, and import the others"}
		if differences := render.Compare(source, got); len(differences) > 0 {
			d.Object, d.Path = differences[0].Key.String(), differences[0].Path
		}
		return diag.List{d}
	}
	im.Documents, im.Digest = len(want), got.Digest
	return nil
}

func writeFiles(dir string, files map[string][]byte) (written []string, _ error) {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		file, mode := filepath.Join(dir, filepath.FromSlash(name)), fs.FileMode(0o644)
		if name == secretFile {
			mode = 0o600
		}
		if err := atomicfile.MkdirAll(filepath.Dir(file), atomicfile.Options{Mode: 0o755}); err != nil {
			return nil, err
		}
		if err := atomicfile.WriteFile(file, files[name], atomicfile.Options{Mode: mode, Secret: name == secretFile}); err != nil {
			return nil, err
		}
		written = append(written, file)
	}
	return written, nil
}
