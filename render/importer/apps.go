package importer

import (
	"bytes"
	"context"
	"maps"

	"github.com/writ-dev/writ/lang/cue"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/importer/internal/adopt"
	"github.com/writ-dev/writ/render/internal/mention"
)

// generateApps returns a CUE module of library apps, and what it renders.
func (im *importer) generateApps(ctx context.Context, documents []render.Document) (map[string][]byte, *render.Bundle, error) {
	p, notes, err := adopt.Convert(ctx, documents)
	if err != nil {
		return nil, nil, err
	}
	im.Notes = append(im.Notes, notes...)
	for share := true; ; share = false {
		files, err := p.Files(share)
		if err != nil {
			return nil, nil, err
		}
		maps.Copy(files, newModule())
		b, err := im.verifyFiles(ctx, files, documents)
		if err == nil || !share {
			return files, b, err
		}
		im.addNote("repeated values are not shared: the project would render differently")
	}
}

// suggestDependencies lists the Dependencies that the manifests seem to lack. Adding them
// would change the documents, so the project does not enforce them until its owner has.
func (im *importer) suggestDependencies(b *render.Bundle, files map[string][]byte) {
	for _, u := range mention.FindUndeclared(b.Documents) {
		workload := u.Workload.Object.Key()
		switch {
		case u.Named != nil:
			im.addNote("%s: %s has the port name %s, where programs need the number %d", workload, u.Setting, u.Named.Name, u.Port)
		case u.External != "":
			im.addNote("%s: %s names an external host; suggested %s", workload, u.Setting, u.FormatOption(cue.QuoteLabel))
		default:
			im.addNote("%s: %s names a Service; suggested %s", workload, u.Setting, u.FormatOption(cue.QuoteLabel))
		}
	}
	if len(mention.FindForgotten(b.Documents, true)) > 0 {
		files[render.ProjectFile] = append(files[render.ProjectFile], `lint:
  ignore:
    - rule: `+mention.Rule+`
      files: ["*.cue"]
      reason: imported without Dependencies; remove this entry to list the missing ones
`...)
		if !bytes.Contains(files[render.ProjectFile], []byte("\nkubernetes:")) {
			files[render.ProjectFile] = append(files[render.ProjectFile], "kubernetes:\n  dependencies: provision # remove this once they are declared\n"...)
		}
	}
}
