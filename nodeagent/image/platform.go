package image

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

const (
	hostPlatform = "linux/" + runtime.GOARCH
	// maxIndexDepth bounds the nesting of indexes.
	maxIndexDepth = 4
)

func platformError(wanted string, available ...string) error {
	return fmt.Errorf("the image has no variant for %s, only for %s; use a tag that supports this platform, or rebuild the image with --platform %[1]s",
		wanted, cmp.Or(strings.Join(available, ", "), "unknown platforms"))
}

// checkPlatform accepts a config for this machine, or one that names no platform.
func checkPlatform(c *v1.ConfigFile) error {
	if platform := cmp.Or(c.OS, "linux") + "/" + cmp.Or(c.Architecture, runtime.GOARCH); platform != hostPlatform {
		return platformError(hostPlatform, platform)
	}
	return nil
}

// selectImage finds this machine's image in an index. It appends the digests
// of the indexes that lead to it to parents.
func selectImage(index v1.ImageIndex, parents []string) (v1.Image, []string, error) {
	return selectPlatformImage(index, parents, hostPlatform)
}

// selectPlatformImage is selectImage for any platform.
func selectPlatformImage(index v1.ImageIndex, parents []string, platform string) (v1.Image, []string, error) {
	digest, err := index.Digest()
	if err != nil {
		return nil, nil, err
	}
	if parents = append(parents, digest.String()); len(parents) > maxIndexDepth {
		return nil, nil, fmt.Errorf("indexes are nested more than %d deep", maxIndexDepth)
	}
	manifest, err := index.IndexManifest()
	if err != nil {
		return nil, nil, err
	}
	var matching, unlabelled []v1.Descriptor
	var others []string
	for _, d := range manifest.Manifests {
		switch p := d.Platform; {
		case p == nil:
			unlabelled = append(unlabelled, d)
		case p.OS+"/"+p.Architecture == platform:
			matching = append(matching, d)
		case p.OS != "unknown": // Attestations are labelled unknown/unknown.
			others = append(others, p.String())
		}
	}
	// The lowest variant runs on every CPU of the architecture.
	slices.SortStableFunc(matching, func(a, b v1.Descriptor) int { return cmp.Compare(a.Platform.Variant, b.Platform.Variant) })
	for _, d := range append(matching, unlabelled...) {
		if d.MediaType.IsImage() || d.MediaType.IsIndex() {
			return openEntry(index, d, parents, platform)
		}
	}
	return nil, nil, platformError(platform, others...)
}

// openEntry opens an entry of an index, descending into nested indexes.
func openEntry(index v1.ImageIndex, d v1.Descriptor, parents []string, platform string) (v1.Image, []string, error) {
	if d.MediaType.IsImage() {
		img, err := index.Image(d.Digest)
		return img, parents, err
	}
	if !d.MediaType.IsIndex() {
		return nil, nil, fmt.Errorf("is a %s, not an image", d.MediaType)
	}
	inner, err := index.ImageIndex(d.Digest)
	if err != nil {
		return nil, nil, err
	}
	return selectPlatformImage(inner, parents, platform)
}
