package render

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/render/internal/tagged"
)

// DockerfileBuild says how an image is built from a Dockerfile.
type DockerfileBuild struct {
	// Context is the directory of the build context, relative to the project. It may be
	// outside, in the directory that FindSourceRoot returns.
	Context string
	// File is the Dockerfile, relative to Context. Empty means Dockerfile or Containerfile.
	File string
	// Target is the stage to build. Empty means the last one.
	Target string
	// Args are the values of the Dockerfile's ARG instructions.
	Args map[string]string
}

// ListIgnoreFiles returns the paths that a build's ignore file can have. The first that
// exists applies. dockerfile is empty if the Dockerfile is no file.
func ListIgnoreFiles(context, dockerfile string) []string {
	shared := []string{filepath.Join(context, ".containerignore"), filepath.Join(context, ".dockerignore")}
	if dockerfile == "" {
		return shared
	}
	return append([]string{dockerfile + ".dockerignore", dockerfile + ".containerignore"}, shared...)
}

// architectures are those that Go, OCI images and Kubernetes nodes all name alike.
var architectures = []string{"amd64", "arm64", "arm", "386", "loong64", "ppc64le", "riscv64", "s390x"}

// ParsePlatform returns the architecture of a platform such as linux/arm64.
func ParsePlatform(platform string) (arch string, err error) {
	arch, isLinux := strings.CutPrefix(platform, "linux/")
	if !isLinux || !slices.Contains(architectures, arch) {
		return "", fmt.Errorf("unknown platform %.60q: want linux/ followed by one of %s", platform, strings.Join(architectures, ", "))
	}
	return arch, nil
}

// ImageArch returns the architecture that the project file sets for the images of e. It is
// empty if there is no such setting.
func (p *Project) ImageArch(e Environment) string {
	return strings.TrimPrefix(cmp.Or(e.Platform, p.Platform), "linux/")
}

// convertImage accepts a context above the project. The build checks where it leads.
func convertImage(f imageEntry) (Image, error) {
	image := Image{Name: f.Name, Go: f.Go, Pos: f.Pos}

	switch isDockerfile := f.Context+f.Dockerfile+f.Target != "" || f.Args != nil; {
	case !isDockerfile && f.Go == "":
		return image, tagged.Errorf("has no build source").WithHint("add context: with the directory of a Dockerfile, or go: with that of a Go main package")
	case !isDockerfile:
		return image, nil
	case f.Go != "":
		return image, tagged.Errorf("has both go and the settings of a Dockerfile").WithHint("remove go, or remove context, dockerfile, target and args")
	case f.Context == "":
		return image, tagged.Errorf("has no build context").WithHint("add context: with the directory whose files the Dockerfile copies")
	}

	image.Dockerfile = &DockerfileBuild{Context: path.Clean(f.Context), File: f.Dockerfile, Target: f.Target, Args: f.Args}
	return image, nil
}
