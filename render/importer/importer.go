// Package importer converts YAML manifests or Compose files to a CUE project. It writes
// the project only after rendering it: manifests must give the same documents.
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
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/importer/internal/compose"
	"github.com/writ-dev/writ/render/importer/internal/source"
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
	// Plain writes each manifest as it is, without the standard library.
	Plain bool
	// Profiles, EnvFiles and Variables (NAME=VALUE) are for Compose files. EnvFiles
	// replace .env. The environment of the process is never read.
	Profiles, EnvFiles, Variables []string
}

// Result describes a project that was written.
type Result struct {
	Files     []string `json:"files"`
	Documents int      `json:"documents"`
	// Digest is that of the rendered project, with placeholders for built images.
	Digest string `json:"digest"`
	// Notes name everything that was left out, and files with Secrets.
	Notes []string `json:"notes,omitempty"`
	// Missing are those of Notes without which a Compose service will not work as it did.
	Missing []string `json:"missing,omitempty"`
	// Compose says that the input was Compose files, so there was nothing to compare with.
	Compose bool `json:"compose,omitempty"`
}

type importer struct {
	Options
	Result
	// sources are the files that the builds of a Compose project need.
	sources map[string]compose.File
}

// Import converts the manifests, verifies the project and writes it.
func Import(ctx context.Context, o Options) (*Result, error) {
	if entries, err := os.ReadDir(o.Dir); len(entries) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, diag.List{{Code: code, Message: o.Dir + " is not an empty directory", Hint: "name a new directory with --out"}}
	}
	im := importer{Options: o}
	composeFiles, err := im.findComposeFiles(ctx)
	if err != nil {
		return nil, err
	}
	var files map[string][]byte
	if len(composeFiles) > 0 {
		files, err = im.convertCompose(ctx, composeFiles)
	} else {
		files, err = im.convertManifests(ctx)
	}
	if err != nil {
		return nil, err
	}
	im.noteCarriageReturns(files)
	if err := im.ignoreSecrets(files); err != nil {
		return nil, err
	}
	if im.Files, err = writeFiles(o.Dir, files); err != nil {
		return nil, err
	}

	sources, err := writeSources(o.Dir, im.sources)
	if err != nil {
		return nil, err
	}
	im.Files = append(im.Files, sources...)
	return &im.Result, nil
}

// ignoreSecrets adds a .gitignore for the files that hold secrets in plain text, and fails if
// Git tracks one of them.
func (im *importer) ignoreSecrets(files map[string][]byte) error {
	var names []string
	if files[source.SecretFile] != nil {
		names = append(names, source.SecretFile)
		im.addNote("%s holds Secrets in plain text, so Git ignores it; to deploy from Git, encrypt them with SOPS", filepath.Join(im.Dir, source.SecretFile))
	}
	for _, name := range slices.Sorted(maps.Keys(im.sources)) {
		if im.sources[name].IsSecret {
			names = append(names, name)
			im.addNote("%s may hold credentials, so Git ignores it", filepath.Join(im.Dir, name))
		}
	}

	if len(names) > 0 {
		files[".gitignore"] = []byte("/" + strings.Join(names, "\n/") + "\n")
	}
	return render.RefuseTracked(im.Dir, names)
}

// convertManifests returns a project that renders the same documents.
func (im *importer) convertManifests(ctx context.Context) (map[string][]byte, error) {
	var documents []render.Document
	for _, name := range im.Paths {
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
	generate := im.generateApps
	if im.Plain {
		generate = im.generatePlain
	}
	files, b, err := generate(ctx, documents)
	if err != nil {
		return nil, err
	}
	im.Documents, im.Digest = len(documents), b.Digest
	im.suggestDependencies(b, files)
	return files, nil
}

// carriageReturnEscape matches \r in a CUE string, unless its backslash is escaped.
var carriageReturnEscape = regexp.MustCompile(`[^\\](\\\\)*\\#*r`)

// noteCarriageReturns names the files in which CRLF has become an escape, which Git
// no longer converts.
func (im *importer) noteCarriageReturns(files map[string][]byte) {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if filepath.Ext(name) == ".cue" && carriageReturnEscape.Match(files[name]) {
			im.addNote(`%s has \r in a value; if that comes from a checkout with CRLF line endings, import one with LF`, name)
		}
	}
}

func (im *importer) addNote(format string, args ...any) {
	im.Notes = append(im.Notes, fmt.Sprintf(format, args...))
}

func (im *importer) newConfig(name string) project.Config {
	return project.Config{Path: name, Runtime: im.Runtime, Limits: im.Limits, Mode: project.SkipMerge}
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
	if err == nil {
		err = r.CheckCharts()
	}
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

// renderFiles loads the project from a temporary directory.
func (im *importer) renderFiles(ctx context.Context, files map[string][]byte, mode project.Mode) (*render.Bundle, error) {
	dir, err := os.MkdirTemp("", "writ-import-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)

	// The directory names the project, and so the placeholders of its images.
	dir = filepath.Join(dir, "app")
	if _, err := writeFiles(dir, files); err != nil {
		return nil, err
	}
	config := im.newConfig(dir)
	config.Mode = mode
	r, err := project.Load(ctx, config)
	if err != nil {
		return nil, fmt.Errorf("render the generated project: %w", err)
	}
	return r.Programs[0].Bundle, nil
}

// verifyFiles renders the project and compares it with the documents.
func (im *importer) verifyFiles(ctx context.Context, files map[string][]byte, documents []render.Document) (*render.Bundle, error) {
	got, err := im.renderFiles(ctx, files, project.SkipMerge)
	if err != nil {
		return nil, err
	}
	want := &render.Bundle{Documents: documents}
	if !bytes.Equal(want.JSONLines(), got.JSONLines()) {
		d := diag.Diagnostic{Code: code, Message: "renders differently as CUE; nothing was written", Hint: "keep this document in YAML, and import the others"}
		if differences := render.Compare(want, got); len(differences) > 0 {
			d.Object, d.Path = differences[0].Key.String(), differences[0].Path
		}
		return nil, diag.List{d}
	}
	return got, nil
}

func writeFiles(dir string, files map[string][]byte) (written []string, _ error) {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		file, mode := filepath.Join(dir, filepath.FromSlash(name)), fs.FileMode(0o644)
		if name == source.SecretFile {
			mode = 0o600
		}
		if err := atomicfile.MkdirAll(filepath.Dir(file), atomicfile.Options{Mode: 0o755}); err != nil {
			return nil, err
		}
		if err := atomicfile.WriteFile(file, files[name], atomicfile.Options{Mode: mode, Secret: name == source.SecretFile}); err != nil {
			return nil, err
		}
		written = append(written, file)
	}
	return written, nil
}
