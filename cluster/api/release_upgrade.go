package api

import (
	"strings"

	"github.com/writ-dev/writ/cluster/object"
)

// PendingRevision is the value of pendingHooks while steps precede the next revision.
const PendingRevision = "pre-apply"

// DecodeReleaseSpec returns the spec of a Release in today's form, whichever release stored it.
// The spec of a zero object is empty. The caller must not modify what the spec refers to.
func DecodeReleaseSpec(release object.Object) (ReleaseSpec, error) {
	if release.IsZero() {
		return ReleaseSpec{}, nil
	}
	decoded, err := Decode[Release](release)
	if err != nil {
		return ReleaseSpec{}, err
	}
	spec := decoded.Spec

	// An apply without a journal did not list what it wrote ahead of its revision.
	if spec.PendingHooks == PendingRevision && spec.Journal.Step == "" {
		spec.Journal.Incomplete = true
	}

	// A failed canary named its Deployment only at the start of its text.
	if c := spec.Canary; c != nil && c.Deployment == nil {
		for _, item := range spec.Inventory {
			if k := Deployment.Key(item.Namespace, item.Name); strings.HasPrefix(c.Failure, k.String()+": ") {
				spec.Canary = new(*c)
				spec.Canary.Deployment = &k
			}
		}
	}
	return spec, nil
}
