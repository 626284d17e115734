package apply

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/apply/internal/desired"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/journal"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// Anybody can write a plan file, and what was reviewed is what the file says. So a saved plan is
// never executed. It is computed again, and the new plan is executed if it says the same.

// savedInput is a bundle without its Secret values, with the options of its plan.
type savedInput struct {
	// Documents are packed as in a release's record, and Positions are theirs.
	Documents []byte          `json:"documents"`
	Positions []diag.Position `json:"positions"`
	Origins   record.Origins  `json:"origins"`
	// Written has the workloads without their defaults, if the documents have those already.
	Written []byte `json:"written,omitempty"`

	Inputs      map[string]string      `json:"inputs,omitempty"`
	Kubernetes  *render.Kubernetes     `json:"kubernetes,omitempty"`
	Unprotected render.Unprotected     `json:"unprotected"`
	Siblings    []string               `json:"siblings,omitempty"`
	Charts      []render.RenderedChart `json:"charts,omitempty"`

	By           string       `json:"by,omitempty"`
	Origin       git.Origin   `json:"origin"`
	ForceFields  []string     `json:"forceFields,omitempty"`
	IgnoreFields []IgnoreRule `json:"ignoreFields,omitempty"`
	// Flags names the entries of listFlags that are set.
	Flags []string `json:"flags,omitempty"`
}

// listFlags returns the switches among the options that change what a plan does.
func (o *Options) listFlags() map[string]*bool {
	return map[string]*bool{
		"adopt": &o.Adopt, "forget": &o.Forget, "keepData": &o.KeepData, "orphan": &o.Orphan, "pruneClaims": &o.PruneClaims,
		"revertAdditions": &o.RevertAdditions, "skipCanaries": &o.SkipCanaries, "skipHooks": &o.SkipHooks, "trustHistory": &o.TrustHistory,
	}
}

func (p *Plan) saveInput() (_ *savedInput, err error) {
	b, o := p.bundle, p.options
	in := &savedInput{
		Origins: p.origins, Inputs: b.PublicInputs(), Kubernetes: b.Kubernetes, Unprotected: b.Unprotected, Siblings: b.Siblings, Charts: b.Charts,
		By: o.By, Origin: o.Origin, ForceFields: o.ForceFields, IgnoreFields: o.IgnoreFields,
	}

	var written []object.Object
	for _, d := range b.Documents {
		in.Positions = append(in.Positions, d.Origin.Pos)
		if !d.Origin.Written.IsZero() {
			written = append(written, d.Origin.Written)
		}
	}
	for name, isSet := range o.listFlags() {
		if *isSet {
			in.Flags = append(in.Flags, name)
		}
	}
	slices.Sort(in.Flags)

	if in.Written, err = record.Pack(written, record.Origins{}); err != nil {
		return nil, err
	}
	in.Documents, err = record.Pack(slices.Collect(manifest.All(b)), record.Origins{})
	return in, err
}

// inferInput returns the input of a plan of version 1: the documents that it records, and the options
// that its changes show.
func (p *Plan) inferInput(ctx context.Context, c api.Client) (*savedInput, error) {
	current, err := state.ReadRelease(ctx, c, p.Ref)
	if err != nil {
		return nil, err
	}

	in := &savedInput{ForceFields: []string{"all"}}
	next := &current.Holder
	if p.Record != nil {
		if next, err = record.NewHolder(p.Record.Object); err != nil {
			return nil, err
		}
	}
	docs, err := record.LoadDocuments(ctx, c, p.Namespace, p.Release, next.Spec.Documents)
	if err != nil {
		return nil, err
	}

	in.By = next.Spec.AppliedBy
	in.Inputs = next.Spec.Inputs
	in.Origin = record.ReadOrigin(next.Object)
	in.Unprotected = record.ReadUnprotected(next.Object)
	in.Kubernetes = &render.Kubernetes{Facts: record.ReadFacts(next.Object)}
	in.Origins.Alerts = next.Spec.AlertOrigins
	for _, doc := range docs {
		i := slices.IndexFunc(p.Objects, func(o ObjectPlan) bool { return o.Key == doc.Key() })
		if in.Positions = append(in.Positions, diag.Position{}); i >= 0 {
			in.Positions[len(in.Positions)-1] = p.Objects[i].Pos
		}
	}

	for _, o := range p.Objects {
		if o.Adopted || o.AdoptsFields || o.From != "" || strings.Contains(o.Why, "the release adopts") {
			in.Flags = append(in.Flags, "adopt")
		}
		if strings.HasPrefix(o.Why, "orphaned; ") {
			in.Flags = append(in.Flags, "orphan")
		}
	}
	if !p.HasCanaries() {
		in.Flags = append(in.Flags, "skipCanaries")
	}

	in.Documents, err = record.Pack(docs, record.Origins{})
	return in, err
}

// restoreBundle returns the saved documents. The Secrets that the plan leaves as they are get their live values.
func (p *Plan) restoreBundle(ctx context.Context, c api.Client, in *savedInput) (*render.Bundle, error) {
	docs, err := record.Unpack(in.Documents)
	workloads, writtenErr := record.Unpack(in.Written)
	if err != nil || writtenErr != nil || len(docs) != len(in.Positions) {
		return nil, refusePlan("", "", "the plan's documents are damaged")
	}

	written := map[object.Key]object.Object{}
	for _, w := range workloads {
		written[w.Key()] = w
	}

	b := &render.Bundle{
		Digest: p.Digest, Inputs: in.Inputs, Kubernetes: in.Kubernetes, Unprotected: in.Unprotected, Siblings: in.Siblings, Charts: in.Charts,
	}
	for i, doc := range docs {
		if secret.Is(doc.Key()) && secret.Blank(doc) && !lower.HasTemplate(doc) && p.Rollback == 0 {
			if doc, err = p.fillSecret(ctx, c, doc); err != nil {
				return nil, err
			}
		}
		b.Documents = append(b.Documents, render.Document{Object: doc, Origin: render.Origin{Pos: in.Positions[i], Written: written[doc.Key()]}})
	}
	return b, nil
}

func (p *Plan) fillSecret(ctx context.Context, c api.Client, doc object.Object) (object.Object, error) {
	k := doc.Key()
	isWritten := slices.ContainsFunc(p.Objects, func(o ObjectPlan) bool { return o.Key == k && o.Action.IsWrite() })
	isRun := slices.ContainsFunc(p.Steps, func(s Step) bool {
		return slices.ContainsFunc(s.Hooks, func(h plan.Hook) bool { return h.Key == k })
	})
	if isWritten || isRun {
		return doc, diag.List{{
			Code: "SEALED", Object: k.String(),
			Message: "the plan does not hold the values of Secrets, so it cannot be applied by itself",
			Hint:    "also pass the directory that it was made from",
		}}
	}

	live, err := request.Get(ctx, c, k)
	if err != nil {
		return doc, err
	}
	return manifest.FillSecret(doc, live)
}

// computeAgain returns the plan that a saved plan's input gives now, unless the two differ.
func (p *Plan) computeAgain(ctx context.Context, c api.Client, commit CommitOptions) (*Plan, error) {
	b := commit.Bundle
	if salt, _, _ := strings.Cut(p.file.Secrets, ":"); b != nil && !p.file.isBare && hashSecrets(b, salt) != p.file.Secrets {
		return nil, diag.List{{Code: "STALE", Message: "the Secret values differ from those that the plan was made with", Hint: "plan again"}}
	}

	// The cluster is compared afterwards, so that a change during the planning counts too.
	next, err := p.computeFromInput(ctx, c, commit)
	if err := cmp.Or(journal.VerifySaved(ctx, c, &p.Plan, cmp.Or(b, &render.Bundle{})), err); err != nil {
		return nil, err
	}

	if err := p.compareRisks(next); err != nil {
		return nil, err
	}
	if d := plan.Compare(&p.Plan, &next.Plan, p.file.Input != nil); d != nil {
		return nil, refusePlan(d.Object, d.Path, "planning again gives "+d.What+" than the plan lists")
	}

	next.Images = p.Images
	return next, next.validate(ctx, c, commit)
}

// compareRisks refuses a saved plan whose risks differ from the new plan's. A file of version 1
// lists no risks, so the new ones only need consent.
func (p *Plan) compareRisks(next *Plan) error {
	if p.file.Input == nil {
		return nil
	}

	listed := p.ListRisks()
	for _, r := range next.ListRisks() {
		i := slices.IndexFunc(listed, func(known Risk) bool { return known.Name == r.Name && known.Text == r.Text })
		if i < 0 {
			return refusePlan("", "", "planning again gives a risk that the plan does not list: "+r.Text)
		}
		listed = slices.Delete(listed, i, i+1)
	}

	if len(listed) > 0 {
		return refusePlan("", "", "planning again does not give a risk that the plan lists: "+listed[0].Text)
	}
	return nil
}

// computeFromInput plans with the options of a saved plan, and with its documents unless the caller has the bundle.
func (p *Plan) computeFromInput(ctx context.Context, c api.Client, commit CommitOptions) (_ *Plan, err error) {
	in := p.file.Input
	if in == nil {
		if in, err = p.inferInput(ctx, c); err != nil {
			return nil, err
		}
	}

	o := Options{
		Release: p.Release, Namespace: p.Namespace, Target: p.Target, ClusterName: p.ClusterName, Server: p.Server, Source: p.Source,
		By: in.By, Origin: in.Origin, ForceFields: in.ForceFields, IgnoreFields: in.IgnoreFields, RevokeNow: p.RevokesNow,
		KeepRevisions: commit.KeepRevisions,
	}
	for name, isSet := range o.listFlags() {
		*isSet = slices.Contains(in.Flags, name)
	}

	if p.Rollback > 0 {
		return ComputeRollback(ctx, c, p.Rollback, o)
	}
	if commit.Bundle != nil {
		return Compute(ctx, c, commit.Bundle, o)
	}

	b, err := p.restoreBundle(ctx, c, in)
	if err != nil {
		return nil, err
	}
	o.from.KnownOrigins = &in.Origins
	o.from.HasDefaults = p.file.Input == nil
	o.from.IsCompiled = p.file.Input == nil
	return Compute(ctx, c, b, o)
}

func refusePlan(object, path, message string) error {
	return diag.List{{Code: "PLAN", Object: object, Path: path, Message: message + "; nothing was applied", Hint: "plan again"}}
}

// refuseEdits is the error for a bundle that is not the plan's. It names the documents that differ, if it can.
func (p *Plan) refuseEdits(b *render.Bundle) error {
	d := diag.Diagnostic{Code: "STALE", Message: "the documents have changed since the plan was made; nothing was applied", Hint: "plan again"}
	if p.file == nil || p.file.Input == nil {
		return diag.List{d}
	}

	docs, _ := record.Unpack(p.file.Input.Documents) // the plan is refused in any case
	saved := map[object.Key]object.Object{}
	for _, doc := range docs {
		saved[doc.Key()] = doc
	}

	var edited []string
	for doc := range manifest.All(b) {
		if !desired.MatchesRecorded(doc, saved[doc.Key()]) {
			edited = append(edited, doc.Key().String())
		}
		delete(saved, doc.Key())
	}
	edited = append(edited, manifest.FormatKeys(slices.SortedFunc(maps.Keys(saved), manifest.CompareKeys))...)

	if len(edited) > 0 {
		d.Notes = []diag.Note{{Text: "added, changed or removed: " + display.ListSome(edited)}}
	}
	return diag.List{d}
}
