package compose

import (
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// maxListedIgnored bounds the files that one report names.
const maxListedIgnored = 5

// unneededName matches what ignore files commonly list, and a running program does not need:
// the files of tools, documentation, caches and what a build makes again.
var unneededName = regexp.MustCompile(`(?i)^(\.(git.*|.*ignore|idea|vscode|DS_Store|editorconfig|.*cache|tox|coverage|next)|` +
	`node_modules|vendor|\.?venv|__pycache__|dist|build|target|coverage|tmp|logs?|docs?|tests?|` +
	`(docker|container)file.*|(docker-)?compose.*\.ya?ml|makefile|license.*|.*\.(md|log|py[co]|swp|example))$`)

// reportIgnored reports the files that a dropped mount of source had, and that the ignore
// file keeps out of the image.
func (c *converter) reportIgnored(s *service, v types.ServiceVolumeConfig, source string) error {
	var lost []string
	err := filepath.WalkDir(source, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == source {
			return err
		}

		isEnvFile := slices.ContainsFunc(s.EnvFiles, func(f types.EnvFile) bool { return filepath.Clean(f.Path) == name })
		isUnneeded := isEnvFile || isMountedOver(s, v, formatRelative(source, name)) || unneededName.MatchString(entry.Name())
		if isUnneeded && entry.IsDir() {
			return fs.SkipDir
		}
		if isUnneeded || entry.IsDir() {
			return nil
		}

		isIgnored, err := s.build.ignores.MatchesOrParentMatches(formatRelative(s.build.context, name))
		if isIgnored {
			lost = append(lost, formatRelative(source, name))
		}
		if len(lost) > maxListedIgnored {
			lost[maxListedIgnored] = "and more"
			return fs.SkipAll
		}
		return err
	})

	if len(lost) > 0 {
		c.addMountMissing(s, v, "had files that the ignore file keeps out of the image (%s); if the program reads them, mount them one by one or stop ignoring them", strings.Join(lost, ", "))
	}
	return err
}

// isMountedOver reports whether another volume takes the place of a file of the mount v.
func isMountedOver(s *service, v types.ServiceVolumeConfig, name string) bool {
	target := path.Join(v.Target, name)
	return slices.ContainsFunc(s.Volumes, func(other types.ServiceVolumeConfig) bool { return path.Clean(other.Target) == target })
}
