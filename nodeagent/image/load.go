package image

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/writ-dev/writ/internal/imagearchive"
)

// Load stores every image of an archive made by `docker save` or holding an
// OCI image layout. From an image for several platforms it takes the one for
// linux on this architecture.
func (s *Store) Load(ctx context.Context, file string) ([]Result, error) {
	return s.LoadAs(ctx, file, "")
}

// LoadAs is Load with a name for an image that the archive leaves unnamed or
// identifies only by a tag.
func (s *Store) LoadAs(ctx context.Context, file, defaultName string) ([]Result, error) {
	results, err := s.load(ctx, file, defaultName)
	if err != nil {
		return nil, fmt.Errorf("load images from %s: %w", file, s.explainDiskFull(err))
	}
	return results, nil
}

var errUnnamed = errors.New("has no name; give it one with `writ image load --name NAME`")

// archivedImage is an image in an archive, with the indexes that lead to it.
type archivedImage struct {
	image   v1.Image
	name    string
	indexes []string
}

func (s *Store) load(ctx context.Context, file, defaultName string) ([]Result, error) {
	dir, err := os.MkdirTemp(filepath.Join(s.dir, "tmp"), "load-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	images, err := readArchive(ctx, file, dir, defaultName, hostPlatform)
	if err != nil {
		return nil, err
	}
	if len(images) == 0 {
		return nil, errors.New("no image found")
	}
	var results []Result
	for _, a := range images {
		ref, err := ParseReference(a.name)
		if err != nil {
			return nil, err
		}
		config, err := a.image.ConfigFile()
		if err != nil {
			return nil, fmt.Errorf("image %s: %w", a.name, err)
		}
		result, err := s.put(a.image, ref, a.indexes...)
		if err != nil {
			return nil, err
		}
		if err := checkPlatform(config); err != nil {
			result.Warning = a.name + ": " + err.Error()
		}
		results = append(results, result)
	}
	return results, nil
}

// readArchive prefers the OCI layout of an archive that has both formats,
// because only that one holds the original manifests. It is extracted to dir.
func readArchive(ctx context.Context, file, dir, defaultName, platform string) ([]archivedImage, error) {
	names, err := archiveNames(ctx, file)
	if err != nil {
		return nil, err
	}
	isDocker := slices.Contains(names, "manifest.json")
	if slices.Contains(names, "index.json") {
		if err := extractLayout(ctx, file, dir); err != nil {
			return nil, err
		}
		// Docker's manifest can describe what its layout leaves unnamed or omits.
		if images, err := readLayout(dir, defaultName, platform); len(images) > 0 || !isDocker {
			return images, err
		}
	}
	if !isDocker {
		return nil, errors.New("it is neither a docker archive (manifest.json) nor an OCI layout (index.json)")
	}
	return readDockerArchive(file, defaultName)
}

// walkArchive calls visit for each regular file of a tar archive.
func walkArchive(ctx context.Context, file string, visit func(name string, content io.Reader) error) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	archive := tar.NewReader(&source{ctx: ctx, r: f, left: maxLayer})
	for range maxEntries {
		h, err := archive.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("is not a readable tar archive (compressed archives must be unpacked first): %w", err)
		case imagearchive.IsSparse(h), !fs.ValidPath(path.Clean("./" + h.Name)):
			return fmt.Errorf("entry %q is a sparse file or escapes the archive", h.Name)
		case h.Typeflag == tar.TypeReg:
			if err := visit(path.Clean(h.Name), archive); err != nil {
				return fmt.Errorf("entry %q: %w", h.Name, err)
			}
		}
	}
	return fmt.Errorf("holds more than %d files", maxEntries)
}

// archiveNames lists the top-level files.
func archiveNames(ctx context.Context, file string) (names []string, err error) {
	err = walkArchive(ctx, file, func(name string, _ io.Reader) error {
		if path.Dir(name) == "." {
			names = append(names, name)
		}
		return nil
	})
	return names, err
}

func extractLayout(ctx context.Context, file, dir string) error {
	return walkArchive(ctx, file, func(name string, content io.Reader) error {
		if !filepath.IsLocal("./" + name) { // on Windows, also for a drive or a backslash
			return errors.New("escapes the archive")
		}
		target := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(target), 0o700); err != nil {
			return err
		}
		out, err := os.Create(target)
		if err != nil {
			return err
		}
		_, err = io.Copy(out, content)
		return errors.Join(err, out.Close())
	})
}

func readDockerArchive(file, defaultName string) ([]archivedImage, error) {
	opener := func() (io.ReadCloser, error) { return os.Open(file) }
	manifest, err := tarball.LoadManifest(opener)
	if err != nil {
		return nil, fmt.Errorf("manifest.json: %w", err)
	}
	var images []archivedImage
	for _, d := range manifest {
		if len(d.RepoTags) == 0 {
			if defaultName == "" {
				return nil, fmt.Errorf("image %s %w", d.Config, errUnnamed)
			}
			img, err := tarball.Image(opener, nil) // Fails unless it is the only one.
			return []archivedImage{{image: img, name: defaultName}}, err
		}
		for _, tag := range d.RepoTags {
			parsed, err := name.NewTag(tag)
			if err != nil {
				return nil, err
			}
			img, err := tarball.Image(opener, &parsed)
			if err != nil {
				return nil, fmt.Errorf("image %s: %w", tag, err)
			}
			images = append(images, archivedImage{image: img, name: tag})
		}
	}
	return images, nil
}

func readLayout(dir, defaultName, platform string) ([]archivedImage, error) {
	index, err := layout.ImageIndexFromPath(dir)
	if err != nil {
		return nil, fmt.Errorf("index.json: %w", err)
	}
	manifest, err := index.IndexManifest()
	if err != nil {
		return nil, fmt.Errorf("index.json: %w", err)
	}
	var images []archivedImage
	for _, d := range manifest.Manifests {
		var a archivedImage
		if a.name, err = layoutName(d, defaultName); err != nil {
			return nil, err
		}
		if a.image, a.indexes, err = openEntry(index, d, nil, platform); err == nil {
			_, err = a.image.Manifest()
		}
		if err != nil {
			return nil, fmt.Errorf("image %s: %w", a.name, err)
		}
		images = append(images, a)
	}
	return images, nil
}

// layoutName names an entry of a layout, whose annotation is a reference or just a tag.
func layoutName(d v1.Descriptor, defaultName string) (string, error) {
	if full := d.Annotations["io.containerd.image.name"]; full != "" {
		return full, nil
	}
	label := d.Annotations[refAnnotation]
	if strings.ContainsAny(label, ":/") {
		return label, nil
	}
	if defaultName == "" {
		return "", fmt.Errorf("image %s %w", cmp.Or(label, d.Digest.String()), errUnnamed)
	}
	ref, err := ParseReference(defaultName)
	ref.Tag = cmp.Or(ref.Tag, label)
	return ref.Tagged(), err
}
