package change

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path"
	"runtime"
	"slices"
	"sync"

	"github.com/writ-dev/writ/apply/internal/desired"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/annotation"
)

// planDocuments plans every document of the bundle.
func (p *drafter) planDocuments(ctx context.Context) error {
	var errs diag.List
	var items []*Item
	for _, d := range p.Bundle.Documents {
		it := &Item{Origin: d.Origin, Document: d.Object}
		it.Key, it.Pos = d.Object.Key(), d.Origin.Pos
		it.Unlisted = it.Key == p.Unlisted
		it.Generated = isGenerated(d.Object)
		var err error
		if err := p.findKind(ctx, it); err != nil {
			return err
		}
		if it.Live, err = p.Cluster.Get(ctx, it.Key); err != nil {
			return err
		}
		if it.moved, err = p.mayTakeOver(ctx, it); err != nil {
			return err
		}
		if code, message, hint := p.checkDocument(ctx, it); code != "" {
			errs = append(errs, diag.Diagnostic{Code: code, Pos: it.Pos, Object: it.Key.String(), Message: message, Hint: hint})
			continue
		}
		for _, problem := range annotation.ValidateWait(it.Document) {
			errs = append(errs, diag.Diagnostic{Code: problem.Code, Pos: it.Origin.Field(problem.Path), Object: it.Key.String(), Path: problem.Path, Message: problem.Message})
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
		p.Items = append(p.Items, it)
	}
	return errs.Err()
}

// mayTakeOver asks Options.Mover about an existing object of another release. After a
// move that stopped halfway, both releases list the object.
func (p *drafter) mayTakeOver(ctx context.Context, it *Item) (bool, error) {
	holder := p.Record.FindHolder(it.Key, it.Live)
	if holder != nil && holder == p.Renamed {
		return true, nil
	}
	if p.options.Mover == nil || p.Adopt || it.Live.IsZero() || holder == nil && p.Record.Holds(it.Live) {
		return false, nil
	}
	if holder == nil {
		_, err := p.options.Mover.MayTakeOver(ctx, it.Key, nil, true)
		return false, err
	}
	r, err := api.Decode[api.Release](holder.Object)
	if err == nil {
		err = holder.LoadPrevious(ctx, p.Cluster.Client)
	}
	if err != nil {
		return false, err
	}
	return p.options.Mover.MayTakeOver(ctx, it.Key, r, holder.Damage != nil || !holder.Previous[it.Key].IsZero())
}

// adviseOnSharedObject says what to do with a document that another release holds.
func (p *drafter) adviseOnSharedObject(document object.Object, holder *record.Holder) string {
	const rename = "if only the project's directory name differs, set name in writ.yaml"
	if api.ServiceClassKind.Is(document) || api.BlueprintKind.Is(document) {
		return "a class serves the whole cluster, so only one release can own it: move it to a project of its own, " +
			"apply that project with --adopt, and leave the class out of each environment that shares this cluster; " + rename
	}
	if p.IsSibling(holder) {
		return "leave it out of one of the two environments, or " + desired.SiblingHint
	}
	return "remove it from one of the two releases; --adopt takes it over from the other; " + rename
}

// mayAdoptFrom reports whether Adopt covers a document. It does not take the workloads of
// another environment, which would replace that environment piece by piece.
func (p *drafter) mayAdoptFrom(holder *record.Holder, document object.Object) bool {
	isWorkload := slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return k.Is(document) })
	return p.Adopt && (!isWorkload || !p.IsSibling(holder))
}

// checkDocument returns why a document cannot be part of the release, if it cannot.
func (p *drafter) checkDocument(ctx context.Context, it *Item) (code, message, hint string) {
	holder := p.Record.FindHolder(it.Key, it.Live)
	switch {
	case it.Kind.Kind == "" || it.Kind.APIVersion() != it.Document.APIVersion() || p.Cluster.HasUnservedVersion(it.Key):
		hint = "add its CustomResourceDefinition to the documents; if an earlier wave registers the kind, annotate the document with " +
			manifest.SyncOptions + ": " + manifest.SkipDryRun
		if served, ok, _ := p.Cluster.Kinds.Find(ctx, object.Key{Group: it.Key.Group, Kind: it.Key.Kind}); ok {
			hint = "write apiVersion: " + served.APIVersion()
		}
		return "APPLY001", fmt.Sprintf("kind %s of %s is not served by this cluster", it.Key.Kind, it.Document.APIVersion()), hint
	case api.ReleaseKind.Is(it.Document) || api.RevisionKind.Is(it.Document) || record.IsChunk(it.Key):
		return desired.CodeRecord, "is a release record, which only Writ may write", "remove it from the documents; apply a plan file unmodified, as 'writ plan --out' wrote it"
	case record.IsReserved(it.Key) && !p.Target.ServesWritKinds():
		return desired.CodeRecord, desired.ReservedMessage, desired.ReservedHint
	case holder != nil && !p.mayAdoptFrom(holder, it.Document) && !it.moved && !p.Record.Outranks(holder, it.Live):
		return "APPLY002", "belongs to release " + holder.Name(), p.adviseOnSharedObject(it.Document, holder)
	case it.Live.IsZero():
	case !p.Adopt && p.Record.FindHiddenAdopter(it.Live) != "":
		return "APPLY002", "belongs to release " + p.Record.FindHiddenAdopter(it.Live), "remove it from this release; --adopt takes it back"
	case it.Live.Meta().DeletionTimestamp != "":
		return CodeBeingDeleted, "is being deleted", "plan again when it is gone"
	case hook.IsLeftBehind(it.Live, it.Document) && p.Record.Spec.Revision > 0:
	case !p.Record.Holds(it.Live) && !p.Adopt && !it.moved && !p.DescribeForHooks().HasRun(it.Live):
		message, hint = p.describeCollision(it.Live)
		return "APPLY004", message, hint
	}
	return "", "", ""
}

// findPrevious finds the document that was last applied to an object, by this
// release or by the one that it is adopted from.
func (p *drafter) findPrevious(ctx context.Context, it *Item) error {
	isOwn := !it.Live.IsZero() && p.Record.Holds(it.Live) && !it.moved && p.Record.FindHiddenAdopter(it.Live) == ""
	if it.Live.IsZero() || isOwn {
		it.Previous = p.Record.Previous[it.Key]
		return nil
	}
	it.Adopted = true
	it.Why = "already exists; the release adopts it"
	holder := p.Record.FindHolder(it.Key, it.Live)
	if holder == nil {
		return nil
	}
	err := holder.LoadPrevious(ctx, p.Cluster.Client)
	it.Why, it.From, it.Previous = "adopted from release "+holder.Name(), holder.Name(), holder.Previous[it.Key]
	p.Others[holder.Object.Key()] = holder
	return err
}

// warnOfKeptSecret says what a rollback does with a Secret, whose values the history lacks.
func (p *drafter) warnOfKeptSecret(it *Item) {
	isCopy := func(d render.Document) bool { return manifest.IsCopyOf(d.Object.Key(), it.Key) }
	switch {
	case manifest.IsValuesCopy(it.Document):
	case slices.ContainsFunc(p.Bundle.Documents, isCopy):
		p.Warnings.Add(fmt.Sprintf("%s keeps its current values, but the restored pods read a copy with their former values", it.Key))
	default:
		p.Warnings.Add(fmt.Sprintf("%s keeps its current values: history does not store Secret values", it.Key))
	}
}

// decideAction chooses what to send. The dry run may still turn an update into
// no change or into a replacement.
func (p *drafter) decideAction(ctx context.Context, it *Item) (err error) {
	if p.Rollback > 0 && secret.Is(it.Key) && secret.Blank(it.Document) {
		if it.Document, err = manifest.FillSecret(it.Document, it.Live); err != nil {
			return err
		}
		if err := p.compareDocument(it); err != nil {
			return err
		}
		p.warnOfKeptSecret(it)
	}
	if err := p.markTransientConsumer(it); err != nil {
		return err
	}
	p.planExpiringJob(it)
	(&ignorer{p.Set}).keepGrownSizes(it)
	if it.recreation, err = p.findRecreation(ctx, it); err != nil {
		return err
	}
	if err := (&ignorer{p.Set}).planIgnoredFields(ctx, it); err != nil {
		return err
	}
	if err := it.restorePodSettings(); err != nil {
		return err
	}

	if it.mark = p.buildMark(it); it.Live.IsZero() {
		it.Action = plan.Create
		it.Object, err = addMark(it.Object, it.mark)
		return err
	}
	p.reportDrift(it)
	if p.options.RevertAdditions {
		warnings, err := it.findAddedFields(p.Record)
		if err != nil {
			return err
		}
		p.Warnings.Add(warnings...)
	}
	if p.isUnchanged(it) && !p.isMarkDue(it) {
		it.Action = plan.Unchanged
		it.Object = object.Object{}
		it.Result = it.Live
		return nil
	}
	it.Action = plan.Update
	if it.Object, err = addMark(it.Object, it.mark); err != nil {
		return err
	}
	return (&transferPlanner{p.Set}).planTransfer(ctx, it)
}

// describeCollision explains that a document names an object outside the release.
func (p *drafter) describeCollision(live object.Object) (message, hint string) {
	if p.Target.ServesWritKinds() && admission.IsBuiltInStorageClass(live) {
		return "has the name of Writ's built-in StorageClass",
			"remove this document to use the built-in class, or rename it; 'writ apply --adopt' replaces the built-in class and needs provisioner: writ.dev/local"
	}

	hint = "pass --adopt to take it over, or rename or delete it"
	if manifest.HoldsVolume(live.Key()) {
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
	return "; " + manifest.FormatOwner(first) + " created it"
}

// comparison is how a document, its previous version and the live object differ.
// It is zero unless the release holds the object and has the previous version.
type comparison struct {
	// drift includes defaults and ignored fields.
	drift []plan.Drift
	// repeated says that the document equals its previous version.
	repeated bool
	// inEffect is the result of isInEffect for sent. It is false unless repeated.
	inEffect bool
	sent     object.Object
}

// compareDocuments calls compareDocument for all items, on all CPUs.
func (p *drafter) compareDocuments(items []*Item) error {
	errs := make([]error, len(items))
	workers := min(runtime.GOMAXPROCS(0), len(items))
	var wg sync.WaitGroup
	for first := range workers {
		wg.Go(func() {
			for i := first; i < len(items); i += workers {
				errs[i] = p.compareDocument(items[i])
			}
		})
	}
	wg.Wait()
	return cmp.Or(errs...)
}

// compareDocument sets an item's Object, Base and comparison. It neither reads the
// cluster nor modifies p.
func (p *drafter) compareDocument(it *Item) (err error) {
	sent := manifest.PrepareTree(it.Kind, it.Key, it.Document.Tree())
	if it.Object, err = object.FromTree(sent); err != nil || it.Live.IsZero() {
		return err
	}
	live := it.Live.Tree()
	content := manifest.Own(it.Kind, live)
	if it.Base, err = p.base(it.Live, content); err != nil || it.Previous.IsZero() || !p.Record.Holds(it.Live) {
		return err
	}
	c, previous := &it.comparison, sent
	if c.repeated = bytes.Equal(it.Object.JSON(), it.Previous.JSON()); !c.repeated {
		previous = it.Previous.Tree()
		c.repeated = diff.Identical(record.Redact(it.Key, it.Document.Tree()), previous)
		previous = manifest.Own(it.Kind, previous)
	}
	c.sent, c.inEffect = it.Object, c.repeated && isInEffect(sent, live, content)
	if it.Previous.APIVersion() == it.Document.APIVersion() {
		api.WithoutJobLabels(live) // content shares its spec
		c.drift = classifyDrift(it.Key, diff.Compare(it.Kind, previous, content), live)
	}
	return nil
}

// isUnchanged reports whether applying a document is sure to change nothing, which
// saves its dry run: it was applied before, the live object has all its values,
// and no other manager has touched them. When in doubt, the server decides.
func (p *drafter) isUnchanged(it *Item) bool {
	c := it.comparison
	if !c.repeated || len(it.added) > 0 || p.Adopt || p.Record.IsIncomplete() {
		return false
	}
	if c.sent != it.Object { // ignored fields or an annotation were filled in since
		live := it.Live.Tree()
		return isInEffect(it.Object.Tree(), live, manifest.Own(it.Kind, live))
	}
	return c.inEffect
}

// isInEffect reports whether live has all values of sent, and only Writ owns them.
// content is live without the server's fields.
func isInEffect(sent, live, content map[string]any) bool {
	if !containsValues(content, sent) {
		return false
	}
	shared, err := ownership.IsShared(live, api.ManagerApply, sent)
	return err == nil && !shared
}

// containsValues reports whether live is sent with nothing but map keys added.
func containsValues(live, sent any) bool {
	switch s := sent.(type) {
	case map[string]any:
		l, ok := live.(map[string]any)
		for name, v := range s {
			if !containsValues(l[name], v) {
				return false
			}
		}
		return ok
	case []any:
		l, ok := live.([]any)
		return ok && slices.EqualFunc(l, s, containsValues)
	}
	return live == sent
}

// CodeBeingDeleted is the code of the error for a document whose object is still being deleted.
const CodeBeingDeleted = "APPLY003"

// findKind sets it.Kind, which stays zero if the kind is neither served nor announced.
func (p *drafter) findKind(ctx context.Context, it *Item) (err error) {
	var isServed bool
	it.Kind, isServed, err = p.Cluster.Kinds.Find(ctx, it.Key)
	if err == nil && !isServed && manifest.MayLackKind(it.Document) {
		it.LacksKind = true
		it.Kind = api.Kind{Group: it.Key.Group, Version: path.Base(it.Document.APIVersion()), Kind: it.Key.Kind, Namespaced: true, Custom: true}
	}
	return err
}
