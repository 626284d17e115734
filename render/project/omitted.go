package project

import (
	"path"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/tool"
	"github.com/writ-dev/writ/render"
)

// DigestHiddenInputs returns the files that name or may edit what a kustomization was built
// without: remote resources, plugins and included repositories. It maps the absolute path
// of each to a digest of the relevant part.
func (r *Result) DigestHiddenInputs(b Build) map[string]string {
	if b.Failed || b.Language != render.Kustomize {
		return nil
	}

	p := r.Project
	reader := lang.NewReader(lang.Program{FS: p.boundary.Sub(p.Root)})
	k := tool.Kustomization{Dir: path.Join(p.subdir, b.Target.Entry), Overrides: b.Target.Settings.Overrides}
	isBuilt := func(kind, name string) bool {
		return slices.ContainsFunc(b.Bundle.Documents, func(d render.Document) bool {
			return d.Object.Kind() == kind && d.Object.Name() == name
		})
	}

	digests := map[string]string{}
	for _, input := range k.ListHiddenInputs(reader, isBuilt) {
		names := []string{input.File}
		if input.File == "" {
			names = b.listEntryFiles()
		}
		for _, file := range p.resolveInModule(names) {
			digests[file] = lang.Digest([]byte(digests[file] + input.Text))
		}
	}
	return digests
}
