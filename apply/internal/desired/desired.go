// Package desired computes the objects and the hooks that a release should have: it completes a
// bundle, compiles it for the target, and finds the record that the release starts from. An apply,
// a rollback, a repair and a deletion differ mainly in that result. It never writes.
package desired

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/apply/internal/history"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/chartaccess"
)

// Options say what is planned.
type Options struct {
	plan.Ref
	// Source and Origin say where the documents come from.
	Source string
	Origin git.Origin
	// Restores is the revision that the bundle comes from, if it is from the history.
	Restores history.Revision
	// Rollback is the number of the revision that is restored, or zero. Completes says that it is the
	// current revision, whose apply is to be finished.
	Rollback  int64
	Completes bool
	// Repairs is the current revision, if only its drift is corrected.
	Repairs int64
	// KnownOrigins, if set, are the source positions to record.
	KnownOrigins *record.Origins
	// HasDefaults says that the bundle has all the defaults that it is to get.
	HasDefaults bool
	// IsCompiled says that the bundle has no declarations left for Kubernetes.
	IsCompiled bool
	// Restarted are the workloads whose pods are replaced anyway, so that they get new defaults.
	Restarted []object.Key
	// Forget deletes the release, and SkipsDeleteHooks does so without hooks.
	Forget, SkipsDeleteHooks bool
	// Adopt allows taking over other releases, and so do FormerReleases for these.
	Adopt          bool
	FormerReleases []string
	// HasMover says that the caller decides about each object that another release holds.
	HasMover bool
	// IsSynced says that a controller applies the release.
	IsSynced bool
}

// IsFromHistory reports whether the documents come from the release's history.
func (o Options) IsFromHistory() bool { return o.Rollback > 0 || o.Repairs > 0 }

// State is what a release should have.
type State struct {
	Options
	// Cluster and Facts have what is known of the target.
	Cluster *state.Snapshot
	Facts   *facts.Set
	// Record is the release as the plan finds it, with what it inherits from Renamed, which may be nil.
	Record  *record.Release
	Renamed *record.Holder

	// Given is the bundle before it is compiled, and Written has the objects of its documents.
	Given   *render.Bundle
	Written map[object.Key]bool
	// FormerValues are the copies of Secrets that only a rollback needs.
	FormerValues []object.Key
	// Recorded has the documents of the next revision, and Origins their source positions.
	Recorded *render.Bundle
	Origins  record.Origins
	// Bundle has the documents of the ordinary objects that are applied.
	Bundle *render.Bundle
	// Skipped are recorded and not applied. If the release has such an object, it stays as it is.
	Skipped map[object.Key]bool
	// Withheld has the Jobs as they would be if they ran again.
	Withheld map[object.Key]object.Object
	// Untouched are the objects that a repair leaves alone.
	Untouched map[object.Key]bool
	// Unlisted is the release's new Namespace if no document has it. It stays outside the release.
	Unlisted object.Key
	// Finished are the Jobs that their TTL has removed, and Expiring the others with a TTL.
	Finished, Expiring []object.Key

	// Hooks are in running order, and include the hooks that are not due.
	Hooks []hook.Document
	// DeleteHooks are the delete hooks that differ from the current revision's.
	DeleteHooks []plan.DeleteHook
	// HookRevision is the revision that a deletion takes its hooks from, and HookBundle has its documents.
	HookRevision history.Revision
	HookBundle   *render.Bundle

	// Mask hides the secret values of the bundle and of the release's Secrets.
	Mask     secret.Mask
	Warnings plan.Warnings
}

// builder is one call of Build.
type builder struct{ *State }

// Build returns what a release should have after b is applied. The facts are valid for as long as ctx.
func Build(ctx context.Context, c api.Client, b *render.Bundle, o Options) (*State, error) {
	p := builder{&State{
		Options: o, Cluster: state.New(c, manifest.All(b)), Given: b, Skipped: map[object.Key]bool{}, Untouched: map[object.Key]bool{},
		Withheld: map[object.Key]object.Object{},
	}}

	steps := []func(context.Context) error{p.readRecord, p.readWritten, p.keepRouteNames, p.versionValues, p.compile, p.readLive, p.selectDocuments}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	return p.State, nil
}

// readRecord finds the release that the plan starts from.
func (p *builder) readRecord(ctx context.Context) (err error) {
	var namespaces []string
	if p.HasMover { // to find the release that an object comes from
		for doc := range manifest.All(p.Given) {
			namespaces = append(namespaces, doc.Namespace())
		}
	}

	if p.Record, err = state.ReadRelease(ctx, p.Cluster.Client, p.Ref, namespaces...); err != nil {
		return err
	}
	p.Warnings.Add(p.Record.Warnings...)
	p.Cluster.IsFirstApply = p.Record.Object.IsZero()

	source := facts.Connect(ctx, p.Cluster.Client, p.Cluster.Kinds.FindServed)
	source.IsWrit = p.Target.ServesWritKinds()
	p.Facts = facts.New(source, p.findStatedFacts())

	if err := p.placeGiven(ctx); err != nil {
		return err
	}
	if p.Rollback == 0 && !p.HasDefaults { // a revision is restored as it was, but a repair may have its sources
		if p.Bundle, err = addDefaults(p.Bundle); err != nil {
			return err
		}
	}

	if err := p.checkRepository(); err != nil {
		return err
	}
	return p.resolveIdentity(ctx)
}

// addDefaults completes the documents of a release as it is to be deployed.
func addDefaults(b *render.Bundle) (*render.Bundle, error) {
	b, err := b.WithDefaults()
	if err != nil {
		return b, err
	}
	return chartaccess.Add(b)
}

// placeGiven sets p.Bundle and p.Written from p.Given.
func (p *builder) placeGiven(ctx context.Context) (err error) {
	if p.Bundle, err = p.Cluster.Kinds.Place(ctx, p.Given, p.Namespace, p.Target); err != nil {
		return err
	}

	p.Written = map[object.Key]bool{}
	for doc := range manifest.All(p.Bundle) {
		p.Written[doc.Key()] = true
	}
	return nil
}

// readWritten reads the previous documents, and the objects that the compilation compares with.
func (p *builder) readWritten(ctx context.Context) error {
	var reads errgroup.Group
	reads.Go(func() error { return p.Record.LoadPrevious(ctx, p.Cluster.Client) })

	keys := slices.DeleteFunc(p.ListKeys(), func(k object.Key) bool {
		_, hasPods := reference.FindPodTemplate(k)
		return !hasPods && !manifest.HasKind(k, api.Ingress) && !manifest.HasKind(k, api.ConfigMap) && !secret.Is(k) && !manifest.HasKind(k, api.Namespace)
	})
	return cmp.Or(p.Cluster.Expect(ctx, keys), reads.Wait())
}

// compile replaces the documents that the server cannot act on, and separates the hooks.
func (p *builder) compile(ctx context.Context) (err error) {
	declared := p.Bundle
	if p.Target.ServesWritKinds() {
		err = p.expandForWrit(ctx)
	} else {
		err = p.lowerDocuments(ctx)
	}
	if err != nil {
		return err
	}

	if err := p.readOtherReleases(ctx); err != nil {
		return err
	}

	p.Recorded = p.Bundle
	if p.Origins, err = p.findOrigins(ctx, declared); err != nil {
		return err
	}
	if err := p.addHomeNamespace(ctx); err != nil {
		return err
	}
	return p.separateHooks()
}

// readLive reads the objects that the plan is about.
func (p *builder) readLive(ctx context.Context) (err error) {
	if err := p.Cluster.Expect(ctx, p.ListKeys()); err != nil {
		return err
	}

	p.warnIfIncomplete()
	p.warnIfCanaryIsUndone()
	if r := p.Record; r.Damage != nil {
		p.Warnings.Add(fmt.Sprintf("revision %d cannot be rolled back to: %v", r.Spec.Revision, r.Damage))
	}

	p.Mask, err = p.Cluster.ReadMask(ctx, p.ListKeys(), p.Given)
	return err
}

// selectDocuments leaves out what cannot or need not be applied.
func (p *builder) selectDocuments(ctx context.Context) error {
	if p.Rollback > 0 {
		p.skipLostSecrets()
	}
	if p.Repairs > 0 {
		return p.selectRepairs()
	}

	if p.Forget {
		if err := p.loadDeleteHooks(ctx); err != nil {
			return err
		}
	}
	p.findChangedDeleteHooks()
	p.skipFinishedJobs()
	return nil
}

// ListKeys returns all objects that the plan is about.
func (p *State) ListKeys() []object.Key {
	var keys []object.Key
	for _, d := range p.Bundle.Documents {
		keys = append(keys, d.Object.Key())
	}
	for _, i := range p.Record.Spec.Inventory {
		keys = append(keys, record.ItemKey(i))
	}
	return keys
}

// readOtherReleases reads the releases that may list the plan's objects, and those that
// the plan may continue.
func (p *builder) readOtherReleases(ctx context.Context) error {
	var names []string
	for _, former := range p.FormerReleases {
		names = append(names, path.Base(former))
	}

	for _, name := range names {
		if err := p.Record.ReadNamed(ctx, p.Cluster.Client, name); err != nil {
			return err
		}
	}
	return p.Record.ReadClaims(ctx, p.Cluster.Client, p.ListKeys())
}

// addHomeNamespace plans the namespace of a new release, if neither the cluster nor the documents
// have it. It stays outside the release, so no later apply or deletion needs rights on it.
func (p *builder) addHomeNamespace(ctx context.Context) error {
	key := api.Namespace.Key("", p.Namespace)
	if _, isDocument := p.Bundle.Find(key); isDocument || !p.Record.Object.IsZero() || p.Forget {
		return nil
	}

	_, err := p.Cluster.Client.Get(ctx, key)
	if apierrors.IsForbidden(err) { // a tenant works in a namespace that it was given
		return nil
	}
	if !apierrors.IsNotFound(err) {
		return err
	}

	namespace, err := api.Encode(api.Namespace, &corev1.Namespace{Name: key.Name})
	if err != nil {
		return err
	}
	p.Bundle = p.Bundle.WithDocuments(append(slices.Clone(p.Bundle.Documents), render.Document{Object: namespace}))
	p.Unlisted = key
	return nil
}
