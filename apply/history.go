package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// Revision is one entry in a release's history, as returned by [History].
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
func (r Revision) PublicInputs() map[string]string { return recordedInputs(r.Spec.Application) }

// recordedInputs redacts all inputs of a record that may have stored a secret one.
func recordedInputs(a api.Application) map[string]string {
	if len(a.Inputs) == 0 || record.HasPublicInputs(a) {
		return a.Inputs
	}

	redacted := map[string]string{}
	for name := range a.Inputs {
		redacted[name] = render.Redacted
	}
	return redacted
}

// History returns the stored revisions of a release, newest first. The result is empty
// if the release does not exist.
func History(ctx context.Context, c api.Client, namespace, release string) ([]Revision, error) {
	stored, err := record.ListRevisions(ctx, c, namespace, release)
	var revisions []Revision
	for _, r := range stored {
		revisions = append(revisions, Revision{r.ReleaseRevision, c})
	}
	return revisions, err
}

// Find returns the revision with the given number from history, which must be ordered
// as by [History]. Number 0 selects the revision before the newest. If there is no such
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
	for range attempts {
		if err := record.Delete(ctx, c, namespace, name); !request.IsWriteConflict(err) {
			return err
		}
	}
	return fmt.Errorf("forget release %s/%s: %w", namespace, name, errMoved)
}

// ComputeRollback returns the plan that restores revision number of o.Release. Number 0
// selects the newest revision before the last apply whose [api.Outcome] is not failed, and
// the plan's warnings name the revisions that this skips. An incomplete apply has added no
// revision, so the latest revision comes before it.
func ComputeRollback(ctx context.Context, c api.Client, number int64, o Options) (*Plan, error) {
	o.Namespace = cmp.Or(o.Namespace, "default")
	revisions, err := History(ctx, c, o.Namespace, o.Release)
	if err != nil {
		return nil, err
	}

	var r Revision
	var warnings []string
	if number == 0 {
		r, warnings, err = chooseRollback(ctx, c, revisions, o)
	} else {
		r, err = Find(revisions, number)
	}
	if err != nil {
		return nil, err
	}

	b, err := r.LoadBundle(ctx)
	if err != nil {
		return nil, err
	}
	o.Source, o.Rollback, o.Restores = r.Spec.Source, r.Spec.Revision, r
	plan, err := Compute(ctx, c, b, o)
	if err == nil {
		plan.Warnings = append(plan.Warnings, warnings...)
	}
	return plan, err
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
