package host

import (
	"path"
	"path/filepath"

	"github.com/writ-dev/writ/cmd/writ/internal/base/dockerfile"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/render"
)

// checkSourceRoot refuses a build that leaves the project in dir for a place outside its
// repository, by a path or through a link. build may be nil.
func checkSourceRoot(dir string, build *render.DockerfileBuild) error {
	if build == nil || filepath.IsLocal(build.Context) && filepath.IsLocal(path.Join(build.Context, build.File)) {
		return nil
	}

	resolvedDir, err := resolvePath(dir)
	if err != nil {
		return err
	}
	root := render.FindSourceRoot(resolvedDir)

	source := LocateDockerfile(dir, *build)
	for _, name := range append([]string{source.Context}, source.ListControlFiles()...) {
		resolved, err := resolvePath(name)
		if err != nil {
			continue // the build reports what it needs and cannot read
		}
		if !locate.Within(root, resolved) {
			return &dockerfile.Error{
				Message: resolved + " is outside of the project and its repository",
				Hint:    "move it below " + root + ", or run 'git init' in a directory that has both",
			}
		}
	}
	return nil
}

func resolvePath(name string) (string, error) {
	absolute, err := filepath.Abs(name)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(absolute)
}
