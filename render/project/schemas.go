package project

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/gitopskind"
	"github.com/writ-dev/writ/render/internal/schema"
	"github.com/writ-dev/writ/render/internal/schemadir"
)

// CodeBrokenSchema marks a document whose JSON Schema cannot be read.
const CodeBrokenSchema = "BrokenSchema"

const schemasHint = "specify CRDs, or a directory of JSON Schemas named GROUP/KIND_VERSION.json"

// validateWithoutCRD is the project's check.Fallback. Writ's own schemas of Flux and
// Argo CD apply only to checks and reviews: they must not block a deployment.
func (l *loader) validateWithoutCRD(o object.Object) (*schema.Result, error) {
	for _, dir := range l.schemaDirs {
		found, err := dir.Check(o)
		if err != nil && (l.isReporting || l.OnError != nil) {
			return describeBrokenSchema(l.Locate(err)), nil
		}
		if found != nil || err != nil {
			return found, err
		}
	}
	if l.Discover || l.Follow != nil {
		if found, ok := gitopskind.Check(o); ok {
			return &found, nil
		}
	}
	if reference.IsGatewayRoute(o.Key()) && l.namesGateway() {
		if found, ok := gitopskind.CheckRoute(o); ok {
			return &found, nil
		}
	}
	if l.Check.Fallback != nil {
		return l.Check.Fallback(o)
	}
	return nil, nil
}

// describeBrokenSchema makes an error of the one document that needs a schema, so that the
// other documents are still checked.
func describeBrokenSchema(err error) *schema.Result {
	cause := diag.From(err)[0]
	return &schema.Result{Problems: []api.Problem{{
		Code: CodeBrokenSchema, Path: ".kind", Hint: cause.Hint,
		Message: "is not checked, because its schema cannot be used: " + cause.Error(),
	}}}
}

// LoadCRDs returns the CRDs listed under schemas in writ.yaml, those in [Config.CRDs]
// and Config.Check, and those saved in [SavedCRDsDir].
func (p *Project) LoadCRDs(ctx context.Context) ([]render.Document, error) {
	l, err := p.newLoader()
	if err != nil {
		return nil, err
	}
	defer l.close()
	err = l.loadCRDs(ctx)
	return l.crds, err
}

// loadCRDs loads the CRDs and opens the directories of JSON Schemas.
func (l *loader) loadCRDs(ctx context.Context) error {
	crds, saved := append([]render.Document{}, l.Check.Definitions...), []render.Document{}
	l.schemaDirs = nil
	paths := l.resolvePaths(l.File.Schemas)
	found := l.findSavedCRDs()
	for _, dir := range found {
		if !slices.Contains(paths, dir) {
			paths = append(paths, dir)
		}
	}
	for i, path := range append(paths, l.CRDs...) {
		var boundary render.Boundary // a path that the user gave has its own
		if i < len(paths) {
			boundary = l.boundary
			if _, err := boundary.Stat(path); errors.Is(err, lang.ErrOutside) {
				return l.Locate(lang.Failure(diag.Position{}, relativePath(l.Root, path), err))
			}
		}
		into, entries, dir := &crds, []string{path}, l.openSchemaDir(path)
		if HasSavedCRDs(path) || slices.Contains(found, path) {
			var err error
			if entries, err = l.listSavedCRDs(path, dir); err != nil {
				return err
			} else if len(entries) == 0 && slices.Contains(found, path) {
				continue
			}
			into = &saved
		} else if dir != nil && !isProgram(path) {
			entries = nil
			for _, name := range dir.ListCRDFiles() {
				entries = append(entries, filepath.Join(path, name))
			}
		}
		before := len(*into)
		hasFailed := false
		for _, entry := range entries {
			documents, err := l.renderSchemaPath(ctx, entry, boundary)
			if problems := diag.From(err); len(problems) == 1 && problems[0].Code == "RENDER003" {
				return diag.List{{Pos: problems[0].Pos, Message: "holds no CustomResourceDefinition", Hint: schemasHint}}
			} else if _, isFinding := errors.AsType[diag.List](err); isFinding && l.isReporting && exists(entry) {
				hasFailed = true
				_ = l.handleError("", err) // a report takes every finding
			} else if err != nil {
				return err
			}
			for _, d := range documents {
				if d.Object.Kind() == "CustomResourceDefinition" && d.Object.Group() == "apiextensions.k8s.io" {
					*into = append(*into, d)
				}
			}
		}
		if len(*into) == before && dir == nil && l.Render == nil && !hasFailed {
			return diag.List{{Message: "no CustomResourceDefinition in " + path, Hint: schemasHint}}
		}
	}
	l.crds, l.savedCRDs = append(crds, saved...), len(saved)
	return nil
}

// openSchemaDir returns nil unless path is a directory of JSON Schemas.
func (l *loader) openSchemaDir(path string) *schemadir.Dir {
	abs, err := filepath.Abs(path)
	if err != nil {
		return nil
	}
	dir := schemadir.Open(abs, relativePath(l.Root, abs))
	if dir != nil {
		l.schemaDirs = append(l.schemaDirs, dir)
	}
	return dir
}

// isProgram reports whether a directory is more than a collection of manifests.
func isProgram(dir string) bool {
	language, err := render.Detect(os.DirFS(dir), ".")
	return err == nil && language != render.YAML
}

// listSchemaReads returns the JSON Schemas that were read or looked for.
func (l *loader) listSchemaReads() (reads []lang.Read) {
	for _, dir := range l.schemaDirs {
		reads = append(reads, dir.Reads()...)
	}
	return reads
}

// renderSchemaPath renders path as a project of its own, and records what it read.
func (l *loader) renderSchemaPath(ctx context.Context, path string, boundary render.Boundary) ([]render.Document, error) {
	if l.Render != nil { // it is bound to this module
		b, err := l.Render(ctx, render.Target{Entry: relativePath(l.Dir, path)}.Options(l.root.FS(), l.subdir, nil))
		if err != nil {
			return nil, l.Locate(err)
		}
		return b.Documents, nil
	}
	p, err := openWithin(Config{Path: path, Boundary: l.Boundary, Runtime: l.Runtime}, boundary)
	if err != nil {
		return nil, err
	}
	p.File.Images, p.File.Schemas = nil, nil
	inner, err := p.newLoader()
	if err != nil {
		return nil, err
	}
	defer inner.close()
	r, err := inner.load(ctx, SkipChecks)
	if err != nil {
		return nil, err
	}
	for _, read := range inner.collectReads(r.Programs) {
		if p.Root != l.Root && !lang.IsLibrary(read.File) {
			read.File = relativePath(l.Root, p.Root) + "/" + read.File
		}
		l.reads = append(l.reads, read)
	}
	return r.Environments[0].Documents, nil
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}
