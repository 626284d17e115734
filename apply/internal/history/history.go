// Package history reads the revisions of a release, chooses the one to roll back to, and deletes them.
package history

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// DefaultKept is how many revisions of a release are kept by default.
const DefaultKept = 10

// CountKept returns how many revisions are kept for a KeepRevisions option.
func CountKept(option int) int {
	if option <= 0 {
		return DefaultKept
	}
	return option
}

// Revision is one entry in a release's history, as returned by [List].
type Revision struct {
	// ReleaseRevision is the stored record.
	*api.ReleaseRevision
	client api.Client
}

// Author returns the user that the Writ server recorded as the revision's writer. It is
// empty for members of system:masters, for revisions written by earlier versions of
// Writ, and on Kubernetes.
func (r Revision) Author() string {
	var author api.SourceUser
	_ = json.Unmarshal([]byte(r.Annotations[api.AnnotationAuthor]), &author) // it may be absent
	return author.Username
}

// PublicInputs returns the revision's inputs, with those that may be secret redacted.
func (r Revision) PublicInputs() map[string]string { return RedactInputs(r.Spec.Application) }

// RedactInputs redacts all inputs of a record that may have stored a secret one.
func RedactInputs(a api.Application) map[string]string {
	if len(a.Inputs) == 0 || record.HasPublicInputs(a) {
		return a.Inputs
	}

	redacted := map[string]string{}
	for name := range a.Inputs {
		redacted[name] = render.Redacted
	}
	return redacted
}

// List returns the stored revisions of a release, newest first. The result is empty
// if the release does not exist.
func List(ctx context.Context, c api.Client, namespace, release string) ([]Revision, error) {
	stored, err := record.ListRevisions(ctx, c, namespace, release)
	var revisions []Revision
	for _, r := range stored {
		revisions = append(revisions, Revision{r.ReleaseRevision, c})
	}
	return revisions, err
}

// Find returns the revision with the given number from history, which must be ordered
// as by [List]. Number 0 selects the revision before the newest. If there is no such
// revision, the error is a [diag.List].
func Find(history []Revision, number int64) (Revision, error) {
	if number == 0 {
		if len(history) < 2 {
			return Revision{}, diag.List{{Code: "REVISION", Message: "there is no previous revision", Hint: formatRevisions(history)}}
		}
		return history[1], nil
	}
	for _, r := range history {
		if r.Spec.Revision == number {
			return r, nil
		}
	}
	return Revision{}, diag.List{{Code: "REVISION", Message: fmt.Sprintf("revision %d is not in the history", number), Hint: formatRevisions(history)}}
}

func formatRevisions(history []Revision) string {
	if len(history) == 0 {
		return "apply the release first"
	}

	var numbers []string
	for _, r := range history {
		numbers = append(numbers, fmt.Sprint(r.Spec.Revision))
	}
	return "available revisions: " + strings.Join(numbers, ", ")
}

// LoadBundle returns the revision's documents. They have no source positions, and
// Secrets have no values. The documents of a large release are stored separately, so
// LoadBundle may read from the cluster.
func (r Revision) LoadBundle(ctx context.Context) (*render.Bundle, error) {
	docs, err := record.LoadDocuments(ctx, r.client, r.Namespace, r.Spec.Release, r.Spec.Documents)
	if errors.Is(err, record.ErrNoDocuments) {
		return nil, diag.List{{
			Code: "REVISION", Message: fmt.Sprintf("cannot read revision %d of release %s/%s: %v", r.Spec.Revision, r.Namespace, r.Spec.Release, err),
			Hint: "apply the sources of that revision, which the release's history names",
		}}
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", r.Name, err)
	}
	b := render.FromObjects(docs)
	b.Digest, b.Inputs = r.Spec.Digest, r.PublicInputs()
	return b, nil
}

// Forget deletes a release's record and history, in one transaction on a Writ cluster.
// It does not delete the release's objects. A missing release is not an error.
func Forget(ctx context.Context, c api.Client, namespace, name string) error {
	if err := record.DeleteWitness(ctx, c, namespace, name); err != nil {
		return err
	}
	for range plan.Attempts {
		if err := record.Delete(ctx, c, namespace, name); !request.IsWriteConflict(err) {
			return err
		}
	}
	return fmt.Errorf("forget release %s/%s: %w", namespace, name, plan.ErrMoved)
}

// ListUnpruned returns the objects that a release still has although its current revision
// does not, other than those kept for rollbacks. The revision's summary counts a deferred
// deletion before it has happened.
func ListUnpruned(ctx context.Context, c api.Client, namespace, release string) (keys []object.Key, _ error) {
	stored, err := request.Get(ctx, c, api.ReleaseKind.Key(namespace, release))
	if err != nil || stored.IsZero() {
		return nil, err
	}
	holder, err := record.NewHolder(stored)
	if err != nil {
		return nil, err
	}

	if err := holder.LoadPrevious(ctx, c); err != nil {
		return nil, err
	}
	if holder.Damage != nil || holder.IsIncomplete() {
		return nil, nil // its inventory cannot be compared with its documents
	}

	for _, entry := range holder.Spec.Inventory {
		if k := record.ItemKey(entry); holder.Previous[k].IsZero() && entry.RetainedFor == 0 {
			keys = append(keys, k)
		}
	}
	return keys, nil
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
