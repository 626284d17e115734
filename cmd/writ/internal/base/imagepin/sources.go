// Package imagepin records built images in a project's pin files, and compares the pins with
// the code.
//
// A pin is built from a clean checkout of one commit, and holds a digest of the Git objects
// that the build can read. That digest needs neither history nor a compiler, so plans and
// Git sync compute it too. A pin file is replaced only once the registry has all its images.
package imagepin

import (
	"crypto/sha256"
	"fmt"
	"path"
	"path/filepath"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/cmd/writ/internal/base/dockerfile"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
)

// Sources are the files of a repository that the build of one image can read. All names are
// relative to the top of the repository, with slashes.
type Sources struct {
	// root is the top of the repository, with its links resolved.
	root     string
	settings string
	// named holds the paths that count whatever their contents, such as the Dockerfile, and
	// all directories above them.
	named map[string]bool
	// matches selects the other files.
	matches func(name string) bool
}

// FindSources reads what it needs from the tree at root, in which dir is the project's
// directory. It reads nothing outside that tree, and runs no program.
func FindSources(root, dir string, image render.Image) (*Sources, error) {
	s := &Sources{root: host.ResolveDir(root), named: map[string]bool{}}
	project, err := filepath.Rel(s.root, host.ResolveDir(dir))
	if err != nil {
		return nil, err
	}

	if image.Dockerfile == nil {
		s.settings = fmt.Sprintf("go %q", image.Go)
		return s, s.addGoProgram(path.Join(filepath.ToSlash(project), image.Go))
	}

	build := *image.Dockerfile
	s.settings = fmt.Sprintf("dockerfile %q %q %q %q", build.Context, build.File, build.Target, build.Args) // fmt sorts maps
	return s, s.addContext(filepath.ToSlash(project), build)
}

// Contains reports whether a change of a file, which need not exist, can change the image. A
// link or a submodule counts if a source is below it.
func (s *Sources) Contains(name string) bool {
	if _, isPinsFile := render.MatchImagePinsFile(path.Base(name)); isPinsFile {
		return false
	}
	return s.named[name] || s.matches(name)
}

// computeDigest returns [render.ImagePin.Sources] for the files of a commit.
func (s *Sources) computeDigest(files []git.File) string {
	sum := sha256.New()
	fmt.Fprintln(sum, s.settings)

	for _, file := range files {
		if s.Contains(file.Path) {
			fmt.Fprintf(sum, "%q %s %s\n", file.Path, file.Mode, file.ID)
		}
	}
	return fmt.Sprintf("sha256:%x", sum.Sum(nil))
}

// addPath makes a path a source, and returns the path that it leads to through links.
func (s *Sources) addPath(name string) (string, error) {
	target := s.locate(name)
	if resolved, err := filepath.EvalSymlinks(target); err == nil { // a missing file is the build's error
		target = resolved
	}
	if !locate.Within(s.root, target) {
		return "", fmt.Errorf("%s is outside of the repository", name)
	}

	relative, err := filepath.Rel(s.root, target)
	resolved := filepath.ToSlash(relative)
	s.addName(name)
	s.addName(resolved)
	return resolved, err
}

func (s *Sources) addName(name string) {
	for ; !s.named[name]; name = path.Dir(name) {
		s.named[name] = true
	}
}

func (s *Sources) locate(name string) string { return filepath.Join(s.root, filepath.FromSlash(name)) }

// addContext adds the files that package dockerfile gives to a builder.
func (s *Sources) addContext(project string, build render.DockerfileBuild) error {
	context, err := s.addPath(path.Join(project, build.Context))
	if err != nil {
		return err
	}

	source := dockerfile.Source{Context: s.locate(context), File: filepath.FromSlash(build.File)}
	for _, file := range source.ListControlFiles() {
		name, _ := filepath.Rel(s.root, file) // both are absolute
		if _, err := s.addPath(filepath.ToSlash(name)); err != nil {
			return err
		}
	}

	isIgnored, err := source.ReadIgnoreRules()
	if err != nil {
		return err
	}

	omitsProject := project != context && lang.IsWithin(context, project)
	s.matches = func(name string) bool {
		if !lang.IsWithin(context, name) || (omitsProject && lang.IsWithin(project, name)) {
			return false
		}

		below, _ := filepath.Rel(context, name) // both are relative
		return !isIgnored(below)
	}
	return nil
}
