package importer

import (
	"context"
	"maps"
	"os"
	"slices"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/importer/internal/compose"
	"github.com/writ-dev/writ/render/project"
)

// findComposeFiles returns the Compose files to import, or none if the paths are
// manifests. A directory that has both stands for its manifests.
func (im *importer) findComposeFiles(ctx context.Context) (files []string, _ error) {
	other := ""
	for _, name := range im.Paths {
		found := compose.FindFiles(name)
		if info, err := os.Stat(name); err == nil && info.IsDir() && len(found) > 0 {
			trial := importer{Options: im.Options}
			if documents, err := trial.readPath(ctx, name); err != nil || len(documents) == 0 {
				im.addNote("read only the Compose files of %s", name)
			} else {
				im.addNote("skipped %s: name it to import it instead of the manifests", found[0])
				found = nil
			}
		}
		if files = append(files, found...); len(found) == 0 {
			other = name
		}
	}
	switch {
	case len(files) > 0 && other != "":
		return nil, diag.List{{Code: code, Message: files[0] + " is a Compose file, but " + other + " is not", Hint: "check the name, or import them separately"}}
	case len(files) > 0 && im.Plain:
		return nil, diag.List{{Code: code, Message: files[0] + " is a Compose file, which has no plain form", Hint: "remove --plain"}}
	case len(files) == 0 && len(im.Profiles)+len(im.EnvFiles)+len(im.Variables) > 0:
		return nil, diag.List{{Code: code, Message: "--profile, --env-file and --var need a Compose file", Hint: "remove them, or name the Compose file"}}
	}
	return files, nil
}

// sharePublicHosts is the part of a project file that lets copies have the dependency "*:*".
const sharePublicHosts = `copies:
  # A copy may reach any public host on any port, like the apps ("*:*"). That includes a
  # hosted database. Remove this after narrowing. Without \, it would share every host.
  share: [host/\*]
`

// convertCompose returns a project that passes the checks of writ check.
func (im *importer) convertCompose(ctx context.Context, names []string) (map[string][]byte, error) {
	r, err := compose.Convert(ctx, compose.Options{Files: names, Dir: im.Dir, Profiles: im.Profiles, EnvFiles: im.EnvFiles, Variables: im.Variables})
	if err != nil {
		return nil, err
	}
	files, err := r.Project.Files(true)
	if err != nil {
		return nil, err
	}
	maps.Copy(files, newModule())
	if r.ReachesPublicHosts {
		files[render.ProjectFile] = append(files[render.ProjectFile], sharePublicHosts...)
	}
	files[render.ProjectFile], err = appendImages(files[render.ProjectFile], r.Images)
	if err != nil {
		return nil, err
	}

	b, err := im.renderFiles(ctx, files, project.Full)
	if err != nil {
		problems := slices.Clone(diag.From(err))
		for i, d := range problems { // the generated files are gone
			problems[i] = diag.Diagnostic{
				Code: code, Pos: diag.Position{File: names[0]}, Object: d.Object, Path: d.Path,
				Message: "cannot be converted: " + d.Message, Hint: "change the service; nothing was written",
			}
		}
		return nil, problems
	}
	im.Compose, im.Documents, im.Digest, im.Notes = true, len(b.Documents), b.Digest, append(im.Notes, r.Notes...)
	im.Missing = r.Missing
	im.sources = r.Files
	return files, nil
}
