package apply

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// A rollback applies stored documents with the rights of its caller, and
// others may be able to write them. It must not do what their writer could not.

// formatTrustHint says how to proceed with stored documents that cannot be verified.
func (p *planner) formatTrustHint() string {
	if p.options.Forget {
		return "pass --trust-history and review the hooks, or skip them with --no-hooks"
	}
	return "apply that revision's sources, or roll back with --trust-history and review the plan"
}

// verifyRollback refuses the changes of a rollback that its revision's writer is
// not known to have had the right to.
func (p *planner) verifyRollback(ctx context.Context) error {
	if p.options.Rollback == 0 || p.options.TrustHistory {
		return nil
	}
	changes := slices.DeleteFunc(slices.Concat(p.items, p.hookTrials), func(it *item) bool {
		return it.Action == Unchanged || it.Object.IsZero() && (it.Action != Delete || p.options.Undoes.creates(it.Key))
	})
	return p.backend.verifyRollback(ctx, p, changes)
}

// creates reports whether a plan, which may be nil, creates an object.
func (p *Plan) creates(k object.Key) bool {
	return p != nil && slices.ContainsFunc(p.Objects, func(o ObjectPlan) bool { return o.Key == k && o.Action == Create })
}

// verifyByAuthor has Writ's server dry-run the changes as the revision's writer.
func (p *planner) verifyByAuthor(ctx context.Context, changes []*item) error {
	revision := p.options.Restores.ReleaseRevision
	if revision == nil {
		found, err := findRevision(ctx, p.client, p.options)
		if err != nil {
			return err
		}
		revision = found.ReleaseRevision
	}
	var t transaction
	for _, it := range changes {
		t.addItem(it)
	}
	if revision.Annotations[api.AnnotationAuthor] == "" || len(t.ops) == 0 {
		return nil
	}
	of := &api.RevisionReference{Namespace: revision.Namespace, Name: revision.Name, UID: string(revision.UID)}
	_, err := p.client.Transact(ctx, api.Transaction{Operations: t.ops, DryRun: true, AsAuthorOf: of})
	switch {
	case err == nil || request.IsUnanswered(err):
		return err
	case apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err):
		return fmt.Errorf("%w: %w", errMoved, err)
	}
	refused := diag.From(refusal(err, t.items))
	for i, d := range refused {
		refused[i].Code, refused[i].Hint = "APPLY007", p.formatTrustHint()
		refused[i].Message = fmt.Sprintf("the writer of revision %d may not make this change: %s", p.options.Rollback, d.Message)
	}
	return refused.Err()
}

func findRevision(ctx context.Context, c api.Client, o Options) (Revision, error) {
	revisions, err := History(ctx, c, o.Namespace, o.Release)
	if err != nil {
		return Revision{}, err
	}
	return Find(revisions, o.Rollback)
}

// verifyByMarks requires, for each object that needs a mark, that the release has
// applied this document to it before. Deletions are the release's own objects.
func (p *planner) verifyByMarks(ctx context.Context, changes []*item) error {
	mixed, err := p.mixesCredentials(ctx)
	if err != nil {
		return err
	}
	planned, err := p.options.Undoes.digestDocuments()
	if err != nil {
		return err
	}
	var refused diag.List
	var unmarked []string
	for _, it := range changes {
		isHook := slices.Contains(p.hookTrials, it)
		if isHook && planned[record.DigestDocument(it.doc)] && !lower.NeedsSeed(it.doc) {
			continue
		}
		suspect := isHook && p.needsMark(it.Key) || it.Action != Delete && mixed && lower.NeedsSeed(it.doc)
		live := it.live
		if undone := p.options.Undoes; live.IsZero() && undone != nil {
			live = undone.pruned[it.Key]
		}
		switch {
		case !suspect && (it.Action == Delete || !p.needsMark(it.Key) || p.hasApplied(it.doc, live)):
		case !suspect && record.PredatesMarks(live) && (it.live.IsZero() || p.release.UIDs[it.Key] == live.Meta().UID):
			unmarked = append(unmarked, it.Key.String())
		default:
			refused = append(refused, diag.Diagnostic{Code: "APPLY007", Object: it.Key.String(), Hint: p.formatTrustHint(), Message: fmt.Sprintf(
				"only the record of revision %d has this document, and anyone who may edit ConfigMaps in %s can write that", p.options.Rollback, p.options.Namespace)})
		}
	}
	if len(refused)+len(unmarked) == 0 {
		return nil
	}
	isVouched, err := record.HasWitness(ctx, p.client, p.options.Namespace, p.options.Release, slices.Collect(documentsOf(p.given)))
	if err != nil || isVouched {
		return err
	}
	if len(unmarked) > 0 {
		p.warnings = append(p.warnings, fmt.Sprintf("the documents of %s cannot be verified, because an earlier version of Writ applied them; review these changes", display.ListSome(unmarked)))
	}
	return refused.Err()
}

// digestDocuments returns the digests of the documents that a plan, which may be nil, records.
func (p *Plan) digestDocuments() (map[string]bool, error) {
	docs, err := p.unpackDocuments()
	digests := map[string]bool{}
	for _, doc := range docs {
		digests[record.DigestDocument(doc)] = true
	}
	return digests, err
}

func (p *Plan) unpackDocuments() ([]object.Object, error) {
	if p == nil || p.Record == nil {
		return nil, nil
	}
	r, err := api.Decode[api.Release](p.Record.Object)
	if err != nil {
		return nil, err
	}
	return record.Unpack(r.Spec.Documents)
}

// hasApplied reports whether an object's mark has a document of this release.
func (p *planner) hasApplied(doc, live object.Object) bool {
	release, digests := record.ReadMark(live)
	return release == p.options.Namespace+"/"+p.options.Release && slices.Contains(digests, record.DigestDocument(doc))
}

// mixesCredentials reports whether a forged document could read or choose a generated
// credential of a Secret that needs a mark. They are copied between the Secrets of a
// revision, also from one that is skipped or stays unchanged.
func (p *planner) mixesCredentials(ctx context.Context) (bool, error) {
	var marked, editable bool
	for doc := range documentsOf(p.recorded) {
		if !lower.NeedsSeed(doc) {
			continue
		}
		if !p.needsMark(doc.Key()) {
			editable = true
			continue
		}
		marked = true
		live, err := p.live.get(ctx, doc.Key())
		if err != nil || !live.IsZero() && !p.hasApplied(doc, live) && !(record.PredatesMarks(live) && p.release.UIDs[doc.Key()] == live.Meta().UID) {
			return true, err
		}
	}
	return marked && editable, nil
}

// addWitness vouches for the documents of a plan on Kubernetes, if a rollback to
// them would need that and the user may. A rollback vouches for nothing.
func addWitness(ctx context.Context, c api.Client, p *Plan) error {
	isForeign := func(k object.Key) bool { return !p.Target.backend().trustsRecord(k, p.Namespace) }
	// The record's documents include hooks, which Keys lacks.
	hasHooks := len(p.Stages) > 0 || p.bundle == nil || slices.ContainsFunc(slices.Collect(documentsOf(p.bundle)), hook.RunsOnDelete)
	if p.Target.ServesWritKinds() || p.Rollback > 0 || p.Record == nil || p.Record.Amends || !hasHooks && !slices.ContainsFunc(p.Keys(), isForeign) {
		return nil
	}
	docs, err := p.unpackDocuments()
	if err != nil || !slices.ContainsFunc(docs, func(doc object.Object) bool { return isForeign(doc.Key()) }) {
		return err
	}
	return record.AddWitness(ctx, c, p.Namespace, p.Release, docs)
}
