package apply

import (
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/annotation"
)

// planDocuments plans every document of the bundle.
func (p *planner) planDocuments(ctx context.Context) error {
	var errs diag.List
	var items []*item
	for _, d := range p.bundle.Documents {
		it := &item{origin: d.Origin, doc: d.Object}
		it.Key, it.Pos = d.Object.Key(), d.Origin.Pos
		it.Unlisted = it.Key == p.unlisted
		var err error
		if it.kind, _, err = p.kinds.of(ctx, it.Key); err != nil {
			return err
		}
		if it.live, err = p.live.get(ctx, it.Key); err != nil {
			return err
		}
		if it.moved, err = p.mayTakeOver(ctx, it); err != nil {
			return err
		}
		if code, message, hint := p.checkDocument(ctx, it); code != "" {
			errs = append(errs, diag.Diagnostic{Code: code, Pos: it.Pos, Object: it.Key.String(), Message: message, Hint: hint})
			continue
		}
		for _, problem := range annotation.ValidateWait(it.doc) {
			errs = append(errs, diag.Diagnostic{Code: problem.Code, Pos: it.origin.Field(problem.Path), Object: it.Key.String(), Path: problem.Path, Message: problem.Message})
		}
		if err := p.findPrevious(ctx, it); err != nil {
			return err
		}
		if err := p.withholdDefaults(it, d); err != nil {
			return err
		}
		items = append(items, it)
	}
	p.recordWithheld(items)

	if err := p.compareDocuments(items); err != nil {
		return err
	}
	for _, it := range items {
		if err := p.decideAction(ctx, it); err != nil {
			return err
		}
		p.items = append(p.items, it)
	}
	return errs.Err()
}

// mayTakeOver asks Options.Mover about an existing object of another release. After a
// move that stopped halfway, both releases list the object.
func (p *planner) mayTakeOver(ctx context.Context, it *item) (bool, error) {
	holder := p.release.FindHolder(it.Key, it.live)
	if holder != nil && holder == p.renamed {
		return true, nil
	}
	if p.options.Mover == nil || p.options.Adopt || it.live.IsZero() || holder == nil && p.release.Holds(it.live) {
		return false, nil
	}
	if holder == nil {
		_, err := p.options.Mover.MayTakeOver(ctx, it.Key, nil, true)
		return false, err
	}
	r, err := api.Decode[api.Release](holder.Object)
	if err == nil {
		err = holder.LoadPrevious(ctx, p.client)
	}
	if err != nil {
		return false, err
	}
	return p.options.Mover.MayTakeOver(ctx, it.Key, r, holder.Damage != nil || !holder.Previous[it.Key].IsZero())
}

const (
	codeRecord      = "APPLY006"
	reservedMessage = "has a name that is reserved for Writ's release records"
	reservedHint    = "rename it"
)

// adviseOnSharedObject says what to do with a document that another release holds.
func (p *planner) adviseOnSharedObject(document object.Object, holder *record.Holder) string {
	const rename = "if only the project's directory name differs, set name in writ.yaml"
	if api.ServiceClassKind.Is(document) || api.BlueprintKind.Is(document) {
		return "a class serves the whole cluster, so only one release can own it: move it to a project of its own, " +
			"apply that project with --adopt, and leave the class out of each environment that shares this cluster; " + rename
	}
	if p.isSibling(holder) {
		return "leave it out of one of the two environments, or " + siblingHint
	}
	return "remove it from one of the two releases; --adopt takes it over from the other; " + rename
}

// mayAdoptFrom reports whether Adopt covers a document. It does not take the workloads of
// another environment, which would replace that environment piece by piece.
func (p *planner) mayAdoptFrom(holder *record.Holder, document object.Object) bool {
	isWorkload := slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return k.Is(document) })
	return p.options.Adopt && (!isWorkload || !p.isSibling(holder))
}

// checkDocument returns why a document cannot be part of the release, if it cannot.
func (p *planner) checkDocument(ctx context.Context, it *item) (code, message, hint string) {
	holder := p.release.FindHolder(it.Key, it.live)
	switch {
	case it.kind.Kind == "" || it.kind.APIVersion() != it.doc.APIVersion() || p.live.unserved[it.Key]:
		hint = "add its CustomResourceDefinition to the documents"
		if served, ok, _ := p.kinds.of(ctx, object.Key{Group: it.Key.Group, Kind: it.Key.Kind}); ok {
			hint = "write apiVersion: " + served.APIVersion()
		}
		return "APPLY001", fmt.Sprintf("kind %s of %s is not served by this cluster", it.Key.Kind, it.doc.APIVersion()), hint
	case isRecord(it.kind) || record.IsChunk(it.Key):
		return codeRecord, "is a release record, which only Writ may write", "remove it from the documents; apply a plan file unmodified, as 'writ plan --out' wrote it"
	case record.IsReserved(it.Key) && !p.backend.servesWritKinds():
		return codeRecord, reservedMessage, reservedHint
	case holder != nil && !p.mayAdoptFrom(holder, it.doc) && !it.moved && !p.release.Outranks(holder, it.live):
		return "APPLY002", "belongs to release " + holder.Name(), p.adviseOnSharedObject(it.doc, holder)
	case it.live.IsZero():
	case !p.options.Adopt && p.release.FindHiddenAdopter(it.live) != "":
		return "APPLY002", "belongs to release " + p.release.FindHiddenAdopter(it.live), "remove it from this release; --adopt takes it back"
	case it.live.Meta().DeletionTimestamp != "":
		return codeBeingDeleted, "is being deleted", "plan again when it is gone"
	case !p.release.Holds(it.live) && !p.options.Adopt && !it.moved && !p.buildHookRelease().HasRun(it.live):
		message, hint = p.describeCollision(it.live)
		return "APPLY004", message, hint
	}
	return "", "", ""
}

const whyAdopted = "already exists; the release adopts it"

// findPrevious finds the document that was last applied to an object, by this
// release or by the one that it is adopted from.
func (p *planner) findPrevious(ctx context.Context, it *item) error {
	isOwn := !it.live.IsZero() && p.release.Holds(it.live) && !it.moved && p.release.FindHiddenAdopter(it.live) == ""
	if it.live.IsZero() || isOwn {
		it.previous = p.release.Previous[it.Key]
		return nil
	}
	it.Adopted = true
	it.Why = whyAdopted
	holder := p.release.FindHolder(it.Key, it.live)
	if holder == nil {
		return nil
	}
	err := holder.LoadPrevious(ctx, p.client)
	it.Why, it.From, it.previous = "adopted from release "+holder.Name(), holder.Name(), holder.Previous[it.Key]
	p.others[holder.Object.Key()] = holder
	return err
}

// decideAction chooses what to send. The dry run may still turn an update into
// no change or into a replacement.
func (p *planner) decideAction(ctx context.Context, it *item) (err error) {
	if p.options.Rollback > 0 && secret.Is(it.Key) && secret.Blank(it.doc) {
		if it.doc, err = fillSecret(it.doc, it.live); err != nil {
			return err
		}
		if err := p.compareDocument(it); err != nil {
			return err
		}
		p.warnings = append(p.warnings, fmt.Sprintf("%s keeps its current values: history does not store Secret values", it.Key))
	}
	if err := p.markTransientConsumer(it); err != nil {
		return err
	}
	p.planExpiringJob(it)
	p.keepGrownSizes(it)
	it.recreation = p.findRecreation(it)
	if err := p.planIgnoredFields(ctx, it); err != nil {
		return err
	}
	if err := it.restorePodSettings(); err != nil {
		return err
	}
	if err := p.planSecretVersions(it); err != nil {
		return err
	}
	if it.mark = p.buildMark(it); it.live.IsZero() {
		it.Action = Create
		it.Object, err = addMark(it.Object, it.mark)
		return err
	}
	p.reportDrift(it)
	if err := p.findAddedFields(it); err != nil {
		return err
	}
	if p.isUnchanged(it) && !p.isMarkDue(it) {
		it.Action, it.Object, it.result = Unchanged, object.Object{}, it.live
		return nil
	}
	it.Action = Update
	if it.Object, err = addMark(it.Object, it.mark); err != nil {
		return err
	}
	return p.planTransfer(ctx, it)
}

// describeCollision explains that a document names an object outside the release.
func (p *planner) describeCollision(live object.Object) (message, hint string) {
	if message, hint = p.backend.explainCollision(live); message != "" {
		return message, hint
	}

	hint = "pass --adopt to take it over, or rename or delete it"
	if holdsVolume(live.Key()) {
		hint = "to use its data, such as what 'writ delete' has kept, pass --adopt; to start empty, rename the new claim"
	}
	return "already exists and is not part of this release" + madeBy(live), hint
}

// madeBy says by whom an object was made, as far as it tells.
func madeBy(o object.Object) string {
	owners := diff.OwnersOf(o)
	var first diff.Owner
	for _, owner := range owners {
		if first.Manager == "" || owner.Time.Before(first.Time) {
			first = owner
		}
	}
	if first.Manager == "" {
		return ""
	}
	return "; " + ownerText(first) + " created it"
}
