package change

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/history"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// A rollback applies stored documents with the rights of its caller, and
// others may be able to write them. It must not do what their writer could not.

// verifier checks changes against the rights of a revision's writer.
type verifier struct {
	*Set
	// revision has the documents, and number is its number.
	number   int64
	revision history.Revision
	// given and recorded are its documents before and after compiling.
	given, recorded *render.Bundle
	// hooks are the items that stand for its hooks.
	hooks []*Item
}

// formatTrustHint says how to proceed with stored documents that cannot be verified.
func (p *verifier) formatTrustHint() string {
	if p.Forget {
		return "pass --trust-history and review the hooks, or skip them with --no-hooks"
	}
	return "apply that revision's sources, or roll back with --trust-history and review the plan"
}

// verifyRollback refuses the changes of a rollback that its revision's writer is
// not known to have had the right to.
func (p *validator) verifyRollback(ctx context.Context, hooks []*Item) error {
	if p.Rollback == 0 || p.options.TrustHistory {
		return nil
	}
	changes := slices.DeleteFunc(slices.Concat(p.Items, hooks), func(it *Item) bool {
		return it.Action == plan.Unchanged || it.Object.IsZero() && (it.Action != plan.Delete || findUndone(p.Undoes, it.Key).Action == plan.Create)
	})
	v := verifier{Set: p.Set, number: p.Rollback, revision: p.Restores, given: p.Given, recorded: p.Recorded, hooks: hooks}
	return v.verify(ctx, changes)
}

func (p *verifier) verify(ctx context.Context, changes []*Item) error {
	if p.Target.ServesWritKinds() {
		return p.verifyByAuthor(ctx, changes)
	}
	return p.verifyByMarks(ctx, changes)
}

// verifyByAuthor has Writ's server dry-run the changes as the revision's writer.
func (p *verifier) verifyByAuthor(ctx context.Context, changes []*Item) error {
	revision := p.revision.ReleaseRevision
	t := newTrial(changes...)
	if revision.Annotations[api.AnnotationAuthor] == "" || len(t.Operations) == 0 {
		return nil
	}
	of := &api.RevisionReference{Namespace: revision.Namespace, Name: revision.Name, UID: string(revision.UID)}
	_, err := p.Cluster.Client.Transact(ctx, api.Transaction{Operations: t.Operations, DryRun: true, AsAuthorOf: of})
	switch {
	case err == nil || request.IsUnanswered(err):
		return err
	case apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err):
		return fmt.Errorf("%w: %w", plan.ErrMoved, err)
	}
	refused := diag.From(t.Explain(err))
	for i, d := range refused {
		refused[i].Code, refused[i].Hint = "APPLY007", p.formatTrustHint()
		refused[i].Message = fmt.Sprintf("the writer of revision %d may not make this change: %s", p.number, d.Message)
	}
	return refused.Err()
}

// verifyByMarks requires, for each object that needs a mark, that the release has
// applied this document to it before. Deletions are the release's own objects.
func (p *verifier) verifyByMarks(ctx context.Context, changes []*Item) error {
	mixed, err := p.mixesCredentials(ctx)
	if err != nil {
		return err
	}
	planned, err := digestDocuments(p.Undoes)
	if err != nil {
		return err
	}
	var refused diag.List
	var unmarked []string
	for _, it := range changes {
		isHook := slices.Contains(p.hooks, it)
		if isHook && planned[record.DigestDocument(it.Document)] && !lower.NeedsSeed(it.Document) {
			continue
		}
		suspect := isHook && p.needsMark(it.Key) || it.Action != plan.Delete && mixed && lower.NeedsSeed(it.Document)
		live := it.Live
		if undone := findUndone(p.Undoes, it.Key); live.IsZero() && undone.Action == plan.Delete {
			live = undone.Base.Live
		}
		switch {
		case !suspect && (it.Action == plan.Delete || !p.needsMark(it.Key) || p.hasApplied(it.Document, live)):
		case !suspect && record.PredatesMarks(live) && (it.Live.IsZero() || p.Record.UIDs[it.Key] == live.Meta().UID):
			unmarked = append(unmarked, it.Key.String())
		default:
			refused = append(refused, diag.Diagnostic{Code: "APPLY007", Object: it.Key.String(), Hint: p.formatTrustHint(), Message: fmt.Sprintf(
				"only the record of revision %d has this document, and anyone who may edit ConfigMaps in %s can write that", p.number, p.Namespace)})
		}
	}
	if len(refused)+len(unmarked) == 0 {
		return nil
	}
	isVouched, err := record.HasWitness(ctx, p.Cluster.Client, p.Namespace, p.Release, slices.Collect(manifest.All(p.given)))
	if err != nil || isVouched {
		return err
	}
	if len(unmarked) > 0 {
		p.Warnings.Add(fmt.Sprintf("the documents of %s cannot be verified, because an earlier version of Writ applied them; review these changes", display.ListSome(unmarked)))
	}
	return refused.Err()
}

// hasApplied reports whether an object's mark has a document of this release.
func (p *verifier) hasApplied(doc, live object.Object) bool {
	release, digests := record.ReadMark(live)
	return release == p.Namespace+"/"+p.Release && slices.Contains(digests, record.DigestDocument(doc))
}

// mixesCredentials reports whether a forged document could read or choose a generated
// credential of a Secret that needs a mark. They are copied between the Secrets of a
// revision, also from one that is skipped or stays unchanged.
func (p *verifier) mixesCredentials(ctx context.Context) (bool, error) {
	var marked, editable bool
	for doc := range manifest.All(p.recorded) {
		if !lower.NeedsSeed(doc) {
			continue
		}
		if !p.needsMark(doc.Key()) {
			editable = true
			continue
		}
		marked = true
		live, err := p.Cluster.Get(ctx, doc.Key())
		if err != nil || !live.IsZero() && !p.hasApplied(doc, live) && !(record.PredatesMarks(live) && p.Record.UIDs[doc.Key()] == live.Meta().UID) {
			return true, err
		}
	}
	return marked && editable, nil
}

// findUndone returns what a failed plan, which may be nil, did with an object.
func findUndone(failed *plan.Plan, k object.Key) plan.ObjectPlan {
	if failed == nil {
		return plan.ObjectPlan{}
	}
	if i := slices.IndexFunc(failed.Objects, func(o plan.ObjectPlan) bool { return o.Key == k }); i >= 0 {
		return failed.Objects[i]
	}
	return plan.ObjectPlan{}
}

// digestDocuments returns the digests of the documents that a plan, which may be nil, records.
func digestDocuments(p *plan.Plan) (map[string]bool, error) {
	docs, err := p.UnpackDocuments()
	digests := map[string]bool{}
	for _, doc := range docs {
		digests[record.DigestDocument(doc)] = true
	}
	return digests, err
}
