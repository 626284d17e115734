package apply

import (
	"bytes"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
)

// Image is a container image that Writ built and that a plan's documents use. This
// package only prints and records it. The caller must push or upload it before applying
// the plan.
type Image struct {
	// Ref is the image reference, pinned by digest. If it names a registry, the image
	// is pushed there. Otherwise it is uploaded to the cluster.
	Ref string `json:"ref"`
	// Namespaces lists the namespaces of the documents that use the image.
	Namespaces []string `json:"namespaces,omitempty"`
	// Push reports whether the image must be pushed, because the registry is not known
	// to have it.
	Push bool `json:"push,omitempty"`
	// Upload lists the namespaces that do not have the image yet.
	Upload []string `json:"upload,omitempty"`
}

// ListImages returns an Image for each of refs that occurs in b's documents, sorted by
// reference. It sets only Ref and Namespaces.
func ListImages(b *render.Bundle, refs []string) (images []Image) {
	for _, ref := range slices.Compact(slices.Sorted(slices.Values(refs))) {
		namespaces := map[string]bool{}
		for _, doc := range b.Documents {
			if bytes.Contains(doc.Object.JSON(), []byte(ref)) {
				namespaces[doc.Object.Namespace()] = true
			}
		}
		if len(namespaces) > 0 {
			delete(namespaces, "")
			images = append(images, Image{Ref: ref, Namespaces: slices.Sorted(maps.Keys(namespaces))})
		}
	}
	return images
}

// BuiltImages returns the references of the images that Writ built for the revision.
// Revisions on Kubernetes and those written by earlier versions do not record them. If
// none is recorded, they are inferred from the revision's inputs, and certain is false.
func (r Revision) BuiltImages() (refs []string, certain bool) {
	if refs := strings.Fields(r.Annotations[api.AnnotationBuiltImages]); len(refs) > 0 {
		return refs, true
	}
	for input, ref := range r.PublicInputs() {
		image, isImage := strings.CutPrefix(input, "image_")
		name, _, pinned := strings.Cut(ref, "@")
		separator := "/"
		if api.UploadDigest(ref) == "" {
			name, separator = path.Base(name), "-"
		}
		project, named := strings.CutSuffix(name, separator+strings.ReplaceAll(image, "_", "-"))
		if isImage && pinned && named && strings.HasPrefix(r.Spec.Release+"-", project+"-") {
			refs = append(refs, ref)
		}
	}
	return refs, false
}

// annotateImages returns the annotations of a plan's ReleaseRevision.
func (p *Plan) annotateImages() map[string]string {
	var refs []string
	for _, image := range p.Images {
		refs = append(refs, image.Ref)
	}
	if len(refs) == 0 || !p.Target.ServesWritKinds() {
		return nil
	}
	return map[string]string{api.AnnotationBuiltImages: strings.Join(refs, " ")}
}

// describeImages says what an apply sends.
func (p *Plan) describeImages() (lines []string) {
	for _, image := range p.Images {
		if image.Push {
			lines = append(lines, "push "+image.Ref)
		}
		if len(image.Upload) > 0 {
			lines = append(lines, "upload "+image.Ref+" for namespace "+strings.Join(image.Upload, ", "))
		}
	}
	return lines
}
