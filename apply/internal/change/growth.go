package change

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/transact"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
	"github.com/writ-dev/writ/lang/diag"
)

// Volumes grow in place and never shrink. A StatefulSet's claim templates are immutable,
// so it is recreated around its pods, and its claims are updated one by one.

const storagePath = ".spec.resources.requests.storage"

// volumeSize is the request of a claim or a claim template.
type volumeSize struct {
	name, path string
	size       *resource.Quantity
}

// listSizes returns the requests of a claim or a StatefulSet. The server reports invalid ones.
func listSizes(o object.Object) (sizes []volumeSize) {
	switch {
	case o.IsZero():
	case api.PersistentVolumeClaim.Is(o):
		if claim, err := api.Decode[corev1.PersistentVolumeClaim](o); err == nil {
			sizes = append(sizes, volumeSize{claim.Name, storagePath, claim.Spec.Resources.Requests.Storage()})
		}
	case api.StatefulSet.Is(o):
		set, err := api.Decode[appsv1.StatefulSet](o)
		if err != nil {
			return nil
		}
		for i, claim := range set.Spec.VolumeClaimTemplates {
			path := api.IndexPath(".spec.volumeClaimTemplates", i) + storagePath
			sizes = append(sizes, volumeSize{claim.Name, diff.Keyed(api.StatefulSet, o.Tree(), path), claim.Spec.Resources.Requests.Storage()})
		}
	}
	return sizes
}

// listLarger returns the requests of a that exceed the same ones of b.
func listLarger(a, b object.Object) []volumeSize {
	others := listSizes(b)
	return slices.DeleteFunc(listSizes(a), func(v volumeSize) bool {
		return !slices.ContainsFunc(others, func(other volumeSize) bool { return other.name == v.name && v.size.Cmp(*other.size) > 0 })
	})
}

// planTemplateGrowth keeps the pods of the StatefulSets that only a size makes replacements.
func (p *grower) planTemplateGrowth(ctx context.Context) error {
	for _, it := range p.Items {
		isSet := manifest.HasKind(it.Key, api.StatefulSet)
		if it.Action != plan.Update || !isSet && !manifest.HasKind(it.Key, api.Deployment) {
			continue
		}

		// The last recreation has made the release the owner of the fields that it carried.
		mayCarry := !setsReplicas(it.Document) || bytes.Contains(it.Live.MemberJSON("spec"), []byte(record.AnnotationRestartedAt))
		if mayCarry && !it.Previous.IsZero() {
			if err := it.carryPodSettings(); err != nil {
				return err
			}
		}
		if !isSet {
			continue
		}

		trial := *it
		trial.Ignored = nil
		for _, grown := range listLarger(it.Object, it.Live) {
			trial.Ignored = append(trial.Ignored, grown.path)
		}
		if len(trial.Ignored) == 0 {
			continue
		}
		if err := trial.copyIgnoredValues(); err != nil {
			return err
		}

		err := p.Validate(ctx, &trial)
		if errors.As(err, new(diag.List)) {
			continue // the plan's dry run finds it again
		} else if err != nil {
			return err
		}

		it.KeepsPods = true
		if err := it.carryPodSettings(); err != nil {
			return err
		}
	}
	return nil
}

var restartedAtPath = []string{"spec", "template", "metadata", "annotations", record.AnnotationRestartedAt}

// carryPodSettings copies the fields that no document sets, and whose loss would stop pods.
func (it *Item) carryPodSettings() error {
	entries, err := ownership.ReadEntries(it.Live)
	if err != nil {
		return err
	}
	applied := ownership.FindApplied(entries, api.ManagerApply)

	tree := it.Object.Tree()
	for _, path := range [][]string{
		{"spec", "replicas"},
		restartedAtPath,
	} {
		var field fieldpath.Path
		for _, name := range path {
			field = append(field, fieldpath.PathElement{FieldName: &name})
		}

		value, isLive, _ := unstructured.NestedFieldNoCopy(it.Live.Tree(), path...)
		_, isSet, _ := unstructured.NestedFieldNoCopy(tree, path...)
		_, wasSet, _ := unstructured.NestedFieldNoCopy(manifest.TreeOf(it.Previous), path...)
		isAtRisk := it.KeepsPods || applied.Has(field)
		if !isLive || isSet || wasSet || !isAtRisk {
			continue
		}
		if err := unstructured.SetNestedField(tree, value, path...); err != nil {
			return err
		}
	}

	it.Object, err = object.FromTree(tree)
	return err
}

// planClaimGrowth adds the claims that are smaller than a template which has grown since
// the last revision.
func (p *grower) planClaimGrowth(ctx context.Context) error {
	for _, set := range slices.Clone(p.Items) {
		if !manifest.HasKind(set.Key, api.StatefulSet) || !p.mayHaveGrown(set) {
			continue
		}

		claims, err := p.Cluster.Client.List(ctx, api.PersistentVolumeClaim, api.ListOptions{Namespace: set.Key.Namespace})
		if apierrors.IsForbidden(err) && !p.mustGrow(set) {
			p.Warnings.Add(fmt.Sprintf("the existing claims of %s keep their size: %v", set.Key, err))
			continue
		} else if err != nil {
			return fmt.Errorf("list the claims of %s: %w", set.Key, err)
		}

		for _, claim := range claims.Items {
			if err := p.growClaim(ctx, set, claim); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *grower) mayHaveGrown(set *Item) bool {
	return len(listLarger(set.Result, set.Live)) > 0 || p.Record.IsIncomplete() && len(listLarger(set.Result, set.Previous)) > 0
}

// mustGrow reports whether a claim that keeps its size fails the plan. For an instance it
// does, as on Writ's cluster.
func (p *grower) mustGrow(set *Item) bool {
	return lower.IsOfInstance(set.Result) && p.Rollback == 0
}

// growClaim plans the update of a StatefulSet's claim, or reports that it keeps its size.
func (p *grower) growClaim(ctx context.Context, set *Item, live object.Object) error {
	template := order.FindClaimTemplate(set.Result, live.Name())
	sizes := listSizes(live)
	if template == nil || len(sizes) == 0 || live.Meta().DeletionTimestamp != "" || slices.Contains(set.ListScaledAwayClaims(), live.Key()) {
		return nil
	}
	wanted := template.Spec.Resources.Requests.Storage()
	if wanted.Cmp(*sizes[0].size) <= 0 {
		return nil
	}

	keepSize := func(why string) error {
		if p.mustGrow(set) {
			return diag.List{{
				Code: api.CodeClosure, Pos: set.Pos, Object: set.Key.String(),
				Message: fmt.Sprintf("%s cannot grow from %s to %s: %s", live.Key(), sizes[0].size, wanted, why),
				Hint:    "keep the size until the claim is bound and its StorageClass has allowVolumeExpansion",
			}}
		}
		p.Warnings.Add(fmt.Sprintf("%s keeps the size %s instead of %s: %s", live.Key(), sizes[0].size, wanted, why))
		return nil
	}
	if slices.Contains(p.ListKeys(), live.Key()) || p.Record.FindHolder(live.Key(), live) != nil {
		return keepSize("its own document sets its size")
	}

	if claim, err := api.Decode[corev1.PersistentVolumeClaim](live); err != nil || claim.Status.Phase != corev1.ClaimBound {
		return keepSize("it is not bound")
	}

	it, err := p.buildClaimUpdate(set, live, wanted)
	if err != nil {
		return err
	}
	t := newTrial(it)
	result, err := p.Cluster.Client.Transact(ctx, api.Transaction{Operations: t.Operations, DryRun: true})
	switch {
	case transact.HasWebhookFailure(err):
		return t.Explain(err)
	case transact.IsMoved(err):
		return fmt.Errorf("%w: %w", plan.ErrMoved, err)
	case apierrors.IsForbidden(err) || apierrors.IsInvalid(err):
		return keepSize(diag.From(t.Explain(err))[0].Message)
	case err != nil:
		return err
	}

	it.Result = result.Objects[0]
	it.Changes = p.changes(it, it.diffResult())
	p.Items = slices.Insert(p.Items, slices.Index(p.Items, set), it)
	return nil
}

func (p *grower) buildClaimUpdate(set *Item, live object.Object, size *resource.Quantity) (it *Item, err error) {
	it = &Item{Kind: api.PersistentVolumeClaim, Live: live,
		Key: live.Key(), Action: plan.Update, Pos: set.Pos, Why: "grows with " + set.Key.String(), Unlisted: true}
	if it.Base, err = p.base(live, manifest.Own(it.Kind, live.Tree())); err != nil {
		return nil, err
	}

	tree := request.Identify(live).Tree()
	if err := unstructured.SetNestedField(tree, size.String(), "spec", "resources", "requests", "storage"); err != nil {
		return nil, err
	}
	it.Object, err = object.FromTree(tree)
	return it, err
}
