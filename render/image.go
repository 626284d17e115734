package render

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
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

func (r *projectReader) readPlatform(n *yaml.Node, at string) string {
	platform := r.readNonEmpty(n, at)
	if platform == "" {
		return ""
	}
	if _, err := ParsePlatform(platform); err != nil {
		r.fail(nodePos(n), at, err.Error(), "write one platform, such as linux/arm64")
	}
	return platform
}

func (r *projectReader) readImage(name string, n *yaml.Node) {
	at := ".images." + name
	if !projectName.MatchString(name) {
		r.fail(nodePos(n), at, "an image name must consist of lower-case letters, digits and '-'", "")
		return
	}

	image := Image{Name: name, Pos: nodePos(n)}
	var build DockerfileBuild
	errorsBefore := len(r.errs)
	r.fields(n, at, []string{"go", "context", "dockerfile", "target", "args"}, func(key string, v *yaml.Node) {
		switch key {
		case "go":
			image.Go = r.path(v, at+".go")
			return
		case "context":
			build.Context = r.readContext(v, at+".context")
		case "dockerfile":
			build.File = r.readNonEmpty(v, at+".dockerfile")
		case "target":
			build.Target = r.readNonEmpty(v, at+".target")
		case "args":
			build.Args = r.readBuildArgs(v, at+".args")
		}
		image.Dockerfile = &build
	})

	if len(r.errs) == errorsBefore {
		r.checkImageSource(image, at)
	}
	r.p.Images = append(r.p.Images, image)
}

func (r *projectReader) readBuildArgs(n *yaml.Node, at string) map[string]string {
	args := map[string]string{}
	r.fields(n, at, nil, func(name string, v *yaml.Node) {
		if name == "" || strings.ContainsAny(name, "= \t\n") {
			r.fail(nodePos(v), at, fmt.Sprintf("invalid argument name %q", name), "write NAME: VALUE, with the name of an ARG of the Dockerfile")
		}
		args[name] = r.text(v, at+"."+name)
	})
	return args
}

func (r *projectReader) checkImageSource(image Image, at string) {
	build := image.Dockerfile
	switch {
	case build == nil && image.Go == "":
		r.fail(image.Pos, at, "has no build source", "add context: with the directory of a Dockerfile, or go: with that of a Go main package")
	case build == nil:
	case image.Go != "":
		r.fail(image.Pos, at, "has both go and the settings of a Dockerfile", "remove go, or remove context, dockerfile, target and args")
	case build.Context == "":
		r.fail(image.Pos, at, "has no build context", "add context: with the directory whose files the Dockerfile copies")
	case !isRelativePath(build.File):
		r.fail(image.Pos, at+".dockerfile", fmt.Sprintf("%q is not a relative path", build.File), "write it relative to the context, with / between directories")
	}
}

// readContext accepts a path above the project. The build checks where it leads.
func (r *projectReader) readContext(n *yaml.Node, at string) string {
	context := r.text(n, at)
	if context == "" {
		return ""
	}
	if !isRelativePath(context) {
		r.fail(nodePos(n), at, fmt.Sprintf("%q is not a relative path", context), "write it relative to "+ProjectFile+", with / between directories")
		return ""
	}
	return path.Clean(context)
}

func isRelativePath(name string) bool {
	return !path.IsAbs(name) && filepath.VolumeName(name) == "" && !strings.Contains(name, `\`)
}
