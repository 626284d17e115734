package image

import (
	"maps"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// Annotations in index.json. All entries of one image carry the same values.
const (
	// pulledAnnotation marks an image that was pulled and never built or loaded.
	pulledAnnotation = "dev.writ.image.pulled"
	// uploadedAnnotation marks an image that came only from a cluster's uploads. It
	// has pulledAnnotation too, so that it is pruned.
	uploadedAnnotation = "dev.writ.image.uploaded"
	// indexesAnnotation lists the digests of the multi-platform indexes from
	// which the image was selected, separated by spaces.
	indexesAnnotation = "dev.writ.image.indexes"
)

// origin records where an image came from.
type origin struct {
	pulled, uploaded bool
	indexes          []string
}

func originOf(d v1.Descriptor) origin {
	return origin{pulled: d.Annotations[pulledAnnotation] != "", uploaded: d.Annotations[uploadedAnnotation] != "", indexes: strings.Fields(d.Annotations[indexesAnnotation])}
}

// annotate returns d as an index entry with the given name, which may be empty.
func (o origin) annotate(d v1.Descriptor, name string) v1.Descriptor {
	d.Annotations = map[string]string{
		refAnnotation:     name,
		indexesAnnotation: strings.Join(slices.Compact(slices.Sorted(slices.Values(o.indexes))), " "),
	}
	if o.pulled {
		d.Annotations[pulledAnnotation] = "true"
	}
	if o.uploaded {
		d.Annotations[uploadedAnnotation] = "true"
	}
	maps.DeleteFunc(d.Annotations, func(_, value string) bool { return value == "" })
	return d
}

// matches reports whether r refers to an index entry. A digest wins over a tag.
func (r Reference) matches(d v1.Descriptor) bool {
	if r.Digest == "" {
		return d.Annotations[refAnnotation] == r.Tagged()
	}
	return d.Digest.String() == r.Digest || slices.Contains(originOf(d).indexes, r.Digest)
}

// addEntry gives an image a name. The image that had the name stays in the
// index without one, because a running release may refer to it by digest.
func addEntry(index *v1.IndexManifest, image v1.Descriptor, name string, from origin) {
	for _, d := range index.Manifests {
		if d.Digest == image.Digest {
			known := originOf(d)
			from = origin{pulled: from.pulled && known.pulled, uploaded: from.uploaded && known.uploaded, indexes: slices.Concat(from.indexes, known.indexes)}
		}
	}
	var kept, displaced []v1.Descriptor
	for _, d := range index.Manifests {
		switch current := d.Annotations[refAnnotation]; {
		case current == name:
			displaced = append(displaced, originOf(d).annotate(d, ""))
		case d.Digest != image.Digest:
			kept = append(kept, d)
		case current != "":
			kept = append(kept, from.annotate(d, current))
		}
	}
	index.Manifests = append(kept, from.annotate(image, name))
	for _, d := range displaced {
		if !hasImage(index, d.Digest.Hex) {
			index.Manifests = append(index.Manifests, d)
		}
	}
}

func hasImage(index *v1.IndexManifest, hex string) bool {
	return slices.ContainsFunc(index.Manifests, func(d v1.Descriptor) bool { return d.Digest.Hex == hex })
}
