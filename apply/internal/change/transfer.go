package change

import (
	"bytes"
	"context"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"

	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
	"github.com/writ-dev/writ/cluster/reference"
)

// transferPlanner decides which fields change their owner before an update.
type transferPlanner struct{ *Set }

// deployers are the field managers of other tools that write whole manifests.
// An adoption takes all their fields, so those that the document lacks are removed.
var deployers = []string{
	"helm", "kubectl", "kubectl-client-side-apply", "kubectl-last-applied", "kubectl-create", "kubectl-replace",
	"kubectl-run", "kubectl-expose", "argocd-controller", "kustomize-controller", "helm-controller", "tanka",
}

var replicasPath = fieldpath.MakePathOrDie("spec", "replicas")

// transfer collects the changes of field ownership that precede one apply.
type transfer struct {
	entries       []ownership.Entry
	live, sent    map[string]any
	take, release *fieldpath.Set
	from          []string
}

// planTransfer sets it.Transfer, which stays nil for an ordinary apply.
func (p *transferPlanner) planTransfer(ctx context.Context, it *Item) error {
	entries, err := ownership.ReadEntries(it.Live)
	if err != nil {
		return err
	}
	t := &transfer{entries: entries, live: it.Live.Tree(), sent: it.Object.Tree(), take: fieldpath.NewSet(), release: fieldpath.NewSet()}
	t.migrate(it)
	if p.Adopt {
		t.adopt()
	}
	t.takeStaleDefaults(it)
	t.takeAdded(it.added)
	if !it.comparison.repeated {
		t.takeConfirmed(manifest.PrepareTree(it.Kind, it.Key, it.Document.Tree()))
	}
	if t.drops(replicasPath) {
		autoscaled, err := p.isAutoscaled(ctx, it.Key)
		if err != nil {
			return err
		}
		if autoscaled || it.IsScaledByOthers { // else the apply would reset the field to 1
			t.release.Insert(replicasPath)
		}
	}
	// Package kube merges by itself when there is a transfer, even an empty one.
	merges, version := false, ""
	if p.Target == plan.Kube {
		version = p.findNewVersion(it, t.entries)
		merges = version != "" || ownership.EmptiesContainer(ownership.FindApplied(t.entries, api.ManagerApply), t.sent)
	}
	if t.take.Empty() && t.release.Empty() && !merges {
		return nil
	}
	slices.Sort(t.from)
	it.Transfer = &api.FieldTransfer{From: slices.Compact(t.from), APIVersion: version}
	if it.Transfer.Take, err = ownership.EncodeSet(t.take); err != nil {
		return err
	}
	it.Transfer.Release, err = ownership.EncodeSet(t.release)
	return err
}

// findNewVersion returns a custom resource's API version if the release applied it
// in another one and its CRD converts nothing. Kubernetes prunes by the old
// version's schema, which fails on new fields and is skipped once that is gone.
func (p *transferPlanner) findNewVersion(it *Item, entries []ownership.Entry) string {
	crd := p.Cluster.Kinds.FindCRD(it.Key)
	if crd == nil || crd.Spec.Conversion != nil && crd.Spec.Conversion.Strategy == "Webhook" {
		return ""
	}
	for _, e := range entries {
		if e.IsApplyOf(api.ManagerApply) && e.APIVersion != it.Document.APIVersion() {
			return it.Document.APIVersion()
		}
	}
	return ""
}

// migrate converts the ownership of an object that Writ wrote with updates, before
// it used server-side apply. The release owns what its previous document names.
func (t *transfer) migrate(it *Item) {
	updated, foreign := fieldpath.NewSet(), fieldpath.NewSet()
	for _, e := range t.entries {
		if e.Manager != api.ManagerApply {
			foreign = foreign.Union(e.Fields)
		} else if e.Operation == metav1.ManagedFieldsOperationUpdate && e.Subresource == "" {
			updated = updated.Union(e.Fields)
		}
	}
	if updated.Empty() && !ownership.FindApplied(t.entries, api.ManagerApply).Empty() {
		return
	}
	doc := manifest.TreeOf(it.Previous)
	if doc == nil {
		doc = t.sent
	}
	named, err := listNamedFields(it.Kind, doc)
	if err != nil { // for example a field that the CRD no longer has
		named = ownership.SelectPresent(updated, doc)
	}
	t.take = ownership.SelectPresent(named, t.live).Difference(foreign)
	t.release, t.from = updated.Difference(t.take), []string{api.ManagerApply}
}

// listNamedFields returns the fields that an apply of doc would own.
func listNamedFields(k api.Kind, doc map[string]any) (*fieldpath.Set, error) {
	fields, err := ownership.Find(k)
	if err != nil {
		return nil, err
	}
	tree, err := fields.ApplyWithDuplicates(ownership.Write{Manager: api.ManagerApply}, nil, manifest.Own(k, doc), true)
	if err != nil {
		return nil, err
	}
	o, err := object.FromTree(tree)
	if err != nil {
		return nil, err
	}
	entries, err := ownership.ReadEntries(o)
	return ownership.FindApplied(entries, api.ManagerApply), err
}

// adopt takes fields from the tools that managed the object before. Of manual
// edits, such as kubectl label, it takes only what the document names.
func (t *transfer) adopt() {
	for _, e := range t.entries {
		fields := e.Fields
		switch {
		case e.Subresource == "status":
			continue
		case e.Subresource == "" && slices.Contains(deployers, e.Manager):
		case strings.HasPrefix(e.Manager, "kubectl") || e.Manager == "before-first-apply":
			fields = ownership.SelectPresent(fields, t.sent)
		default:
			continue
		}
		t.take, t.from = t.take.Union(fields), append(t.from, e.Manager)
	}
	// An update also owns the maps that it made. Removing one would remove the
	// unowned values in it too, such as a Job's generated labels.
	t.take.Difference(t.take.Leaves()).Iterate(func(path fieldpath.Path) {
		if name := path[len(path)-1].FieldName; name != nil && (*name == "labels" || *name == "annotations") {
			t.release.Insert(path)
		}
	})
	// Dropping the previous tool's keep annotation would expose the object to pruning.
	for _, name := range protect.KeepAnnotations() {
		if path := fieldpath.MakePathOrDie("metadata", "annotations", name); t.take.Has(path) && t.drops(path) {
			t.release.Insert(path)
		}
	}
}

// takeStaleDefaults takes the defaults that contradict the document. Nobody owns
// a default, so no apply would ever remove it.
func (t *transfer) takeStaleDefaults(it *Item) {
	if it.Key.Group == api.Deployment.Group {
		for _, strategy := range []string{"strategy", "updateStrategy"} {
			if kind, ok := ownership.FindValue(t.sent, fieldpath.MakePathOrDie("spec", strategy, "type")); ok && kind != "RollingUpdate" && kind != "" {
				t.takeUnsent(fieldpath.MakePathOrDie("spec", strategy, "rollingUpdate"))
			}
		}
	}
	// The deprecated alias would bring a removed serviceAccountName back.
	for _, pod := range []fieldpath.Path{
		fieldpath.MakePathOrDie("spec", "template", "spec"),
		fieldpath.MakePathOrDie("spec", "jobTemplate", "spec", "template", "spec"),
	} {
		if !it.Kind.Custom && t.drops(slices.Concat(pod, fieldpath.MakePathOrDie("serviceAccountName"))) {
			t.takeUnsent(slices.Concat(pod, fieldpath.MakePathOrDie("serviceAccount")))
		}
	}
}

// takeUnsent takes a live field that the document lacks, so that it is removed.
func (t *transfer) takeUnsent(path fieldpath.Path) {
	_, live := ownership.FindValue(t.live, path)
	if _, sent := ownership.FindValue(t.sent, path); live && !sent {
		t.take.Insert(path)
		t.release = t.release.Difference(fieldpath.NewSet(path))
	}
}

// drops reports whether the release owns a field that the document lacks.
func (t *transfer) drops(path fieldpath.Path) bool {
	_, sent := ownership.FindValue(t.sent, path)
	return !sent && (t.take.Has(path) || ownership.FindApplied(t.entries, api.ManagerApply).Has(path))
}

// isAutoscaled reports whether a document or a live HorizontalPodAutoscaler has
// the workload as its scaleTargetRef. KEDA's ScaledObject uses the same field.
func (p *Set) isAutoscaled(ctx context.Context, workload object.Key) (bool, error) {
	if workload.Namespace == "" {
		return false, nil
	}

	if p.scaleTargets[workload.Namespace] == nil {
		objects, err := p.Cluster.List(ctx, api.Autoscaler, workload.Namespace)
		if err != nil {
			return false, err
		}
		targets := map[string]bool{}
		for i, o := range slices.AppendSeq(objects, manifest.All(p.Bundle)) {
			if o.Namespace() != workload.Namespace || !bytes.Contains(o.JSON(), []byte(`"scaleTargetRef"`)) {
				continue
			}
			for _, ref := range reference.List(o, reference.Scale) {
				target := ref.Target.Kind + "/" + ref.Target.Name
				targets[target] = targets[target] || i >= len(objects) || p.options.Orphan || !p.Record.Holds(o)
			}
		}
		p.scaleTargets[workload.Namespace] = targets
	}
	_, found := p.scaleTargets[workload.Namespace][workload.Kind+"/"+workload.Name]
	return found, nil
}

// takeAdded takes fields from the interactive tools that own them.
func (t *transfer) takeAdded(paths []fieldpath.Path) {
	for _, e := range t.entries {
		if len(paths) > 0 && isManual(e.Manager) {
			t.take, t.from = t.take.Union(fieldpath.NewSet(paths...)), append(t.from, e.Manager)
		}
	}
}

// takeConfirmed takes the fields that were set by hand to what a document has now, or had before.
// A hotfix that is committed would otherwise conflict with the next change.
func (t *transfer) takeConfirmed(doc map[string]any) {
	applied := ownership.FindApplied(t.entries, api.ManagerApply)
	for _, e := range t.entries {
		if !isManual(e.Manager) || e.Subresource == "status" {
			continue
		}

		e.Fields.Iterate(func(path fieldpath.Path) {
			wanted, isSet := ownership.FindValue(doc, path)
			live, _ := ownership.FindValue(t.live, path)
			if applied.Has(path) || isSet && manifest.Equal(wanted, live) {
				t.take.Insert(path.Copy())
				t.from = append(t.from, e.Manager)
			}
		})
	}
}
