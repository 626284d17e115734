package api

import (
	"strings"
	"time"
)

const (
	// PathImages, then "namespace/digest", is an image that a namespace has uploaded. GET
	// returns its ImageStatus, and PUT uploads it. A node gets its content below "/archive".
	PathImages = "/writ/v1/images/"
	// ResourceImages, in Group, is what roles grant for PathImages, with get and update.
	ResourceImages = "images"
	// AnnotationBuiltImages on a ReleaseRevision lists the references of the images
	// that Writ built for it, separated by spaces. It has no prefix, because servers
	// of earlier releases refuse unknown ones of writ.dev.
	AnnotationBuiltImages = "writ-built-images"
	// ImageTransferTimeout bounds one transfer of an image.
	ImageTransferTimeout = 15 * time.Minute
)

// ImageStatus describes an image from the view of one namespace.
type ImageStatus struct {
	// Present says that the namespace has uploaded it.
	Present bool `json:"present"`
	// Built says of an absent image that Writ built it for a release of the namespace.
	Built bool `json:"built,omitempty"`
	// Warnings name the servers that have no copy of a new upload yet.
	Warnings []string `json:"warnings,omitempty"`
}

// UploadDigest returns the digest of an image reference that can stand for an upload,
// which has a digest and names no registry. Otherwise it returns "".
func UploadDigest(ref string) string {
	name, digest, _ := strings.Cut(ref, "@")
	host, _, nested := strings.Cut(name, "/")
	if nested && (strings.ContainsAny(host, ".:") || host == "localhost") {
		return ""
	}
	return digest
}
