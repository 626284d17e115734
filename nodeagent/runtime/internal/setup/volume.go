//go:build linux

package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	continuity "github.com/containerd/continuity/fs"
)

// maxImageVolumes bounds the mounts that an image can cause.
const maxImageVolumes = 128

// systemDirs have the runtime's own mounts.
var systemDirs = []string{"/dev", "/proc", "/sys"}

// ImageVolume is a VOLUME of an image that the runtime has to make writable.
type ImageVolume struct {
	// Path is absolute, and has no links in the image.
	Path string
	// IsAbsent means that the image lacks the directory.
	IsAbsent bool
}

// Mode returns the permissions of a directory that the image lacks.
func (v ImageVolume) Mode() uint32 {
	if v.Path == "/tmp" {
		return 0o1777
	}
	return 0o755
}

// ResolveVolumes returns the declared volumes of the image in root that need a directory,
// outer ones first. One that a mount covers needs none. Neither does one that the image
// has, if the container can write to it anyway.
func (p *Process) ResolveVolumes(root string, declared []string) ([]ImageVolume, error) {
	if len(declared) > maxImageVolumes {
		return nil, fmt.Errorf("the image has more than %d VOLUMEs", maxImageVolumes)
	}

	covered := p.listMountedDirs(root)
	var paths []string
	for _, name := range declared {
		if isBelowAny(path.Join("/", name), covered) {
			continue
		}
		resolved, err := resolveInImage(root, name)
		if err != nil {
			return nil, fmt.Errorf("the image's VOLUME %q: %w", name, err)
		}
		if !isBelowAny(resolved, covered) {
			paths = append(paths, resolved)
		}
	}
	slices.Sort(paths)

	var volumes []ImageVolume
	var writable []string
	for _, name := range slices.Compact(paths) {
		info, err := os.Lstat(filepath.Join(root, name))
		switch {
		case errors.Is(err, fs.ErrNotExist):
			volumes = append(volumes, ImageVolume{Path: name, IsAbsent: true})
		case err != nil:
			return nil, fmt.Errorf("the image's VOLUME %q: %w", name, err)
		case !p.ReadOnlyRoot, isBelowAny(name, writable):
		case name == "/", !info.IsDir():
			return nil, fmt.Errorf("the image's VOLUME %q is not a directory below the root; correct the image, or unset readOnlyRootFilesystem", name)
		default:
			volumes = append(volumes, ImageVolume{Path: name})
			writable = append(writable, name)
		}
	}
	return volumes, nil
}

// listMountedDirs returns the targets of all mounts, as given and without the image's links.
func (p *Process) listMountedDirs(root string) []string {
	dirs := slices.Clone(systemDirs)
	for _, m := range p.Mounts {
		dirs = append(dirs, m.Target)
		if resolved, err := resolveInImage(root, m.Target); err == nil { // else mounting fails
			dirs = append(dirs, resolved)
		}
	}
	return dirs
}

// resolveInImage follows links as if root were the root directory.
func resolveInImage(root, name string) (string, error) {
	resolved, err := continuity.RootPath(root, path.Join("/", name))
	if err != nil {
		return "", err
	}
	relative, err := filepath.Rel(root, resolved)
	return path.Join("/", relative), err
}

func isBelowAny(name string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(name+"/", dir+"/") })
}
