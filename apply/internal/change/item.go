package change

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/structured-merge-diff/v7/fieldpath"

	"github.com/writ-dev/writ/apply/internal/canaryplan"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/usage"
	"github.com/writ-dev/writ/apply/internal/webhook"
	"github.com/writ-dev/writ/apply/internal/workload"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// Item is one object of a plan, with what its change was computed from.
type Item struct {
	plan.ObjectPlan
	Kind   api.Kind
	Origin render.Origin
	// Document is zero for an object that the bundle lacks, and Live for a new one.
	Document, Live object.Object
	// Previous is the document as applied before, if it was.
	Previous object.Object
	// Result is what the object becomes. It is zero if it is deleted.
	Result object.Object
	// WithDefaults is the document with today's defaults, if Document withholds them.
	WithDefaults object.Object
	// Immutable is the field that makes it a replacement.
	Immutable string
	// Hold is what the change does to the old pods of a held Deployment.
	Hold canaryplan.Hold
	// NoWait says that the object's status tells nothing about the release.
	NoWait bool

	// Blocks is the object that cannot be written while this pruned one exists.
	Blocks object.Key
	// Rejection is why that is so, or why a replaced object cannot be updated.
	Rejection diag.List
	// CheckedBy is the Service of a webhook of the release that did not answer the dry run.
	CheckedBy object.Key
	// LacksKind says that the cluster does not serve the object's kind yet.
	LacksKind bool

	comparison comparison
	// retainedFor is that of a pruned object's inventory entry.
	retainedFor int64
	// moved says that Options.Mover or a rename lets the release adopt the object.
	moved bool
	// webhookFailure is what the server said of CheckedBy.
	webhookFailure webhook.Failure
	// needsAnswer says that the write cannot wait for the repair of a webhook.
	needsAnswer bool
	// added are the hand-added fields to remove.
	added []fieldpath.Path
	// mark is the api.AnnotationRelease to apply, if the object needs one.
	mark string
	// recreation is set if an interrupted apply has deleted the workload but not its pods.
	recreation *api.Recreation
	// isUsed says that running pods use a pruned object.
	isUsed bool
}

// BuildWrite returns the write that gives the object its outcome.
func (it *Item) BuildWrite() plan.Write {
	w := plan.NewWrite(it.ObjectPlan)
	w.Kind = it.Kind
	w.Origin = it.Origin
	w.Origin.Pos = it.Pos
	w.CheckedBy = it.CheckedBy
	w.IsUnvalidated = it.CheckedBy.Name != "" || it.LacksKind
	return w
}

// IsSent reports whether a commit sends a request for the object.
func (it *Item) IsSent() bool {
	return it.Action.IsWrite() || it.Action == plan.Unchanged && !it.Object.IsZero()
}

// IsRetainedSecret reports whether a pruned object is a Secret that was kept for rollbacks.
func (it *Item) IsRetainedSecret() bool { return it.retainedFor > 0 }

// DescribeForUsage returns items as package usage sees them.
func DescribeForUsage(items []*Item) (objects []*usage.Object) {
	for _, it := range items {
		objects = append(objects, &usage.Object{
			Key: it.Key, Action: it.Action, Kind: it.Kind, Live: it.Live, Document: it.Document, IsTerminating: it.Terminating,
		})
	}
	return objects
}

// isGenerated reports whether Writ derives an object from the documents that users write.
func isGenerated(o object.Object) bool {
	if o.Meta().Annotations[api.AnnotationImplied] != "" {
		return true
	}
	if lower.IsPolicy(o) || order.IsCopy(o) {
		return true
	}
	if lower.HasTemplate(o) || lower.IsGeneratedForPrometheus(o) {
		return true
	}

	// A workload or a custom resource stands for its instance, and a claim has its data.
	_, isBuiltIn := api.Lookup(o.Group(), o.Kind())
	return lower.IsOfInstance(o) && isBuiltIn && !order.IsLongRunning(o) && !manifest.HoldsVolume(o.Key())
}

// DescribeLoss says which data of its own an object loses when it is replaced by doc, or deleted
// if doc is zero. It returns "" if none is lost.
func DescribeLoss(live, doc object.Object) string {
	if api.StatefulSet.Is(live) || api.Namespace.Is(live) || api.Definition.Is(live) {
		return "" // their data is in other objects, which have risks of their own
	}
	if doc.IsZero() || !api.Secret.Is(live) && !api.ConfigMap.Is(live) {
		return protect.DescribeDataLoss(live.Key())
	}

	next := order.ReadData(doc)
	lost := slices.DeleteFunc(slices.Sorted(maps.Keys(order.ReadData(live))), func(key string) bool {
		_, isKept := next[key]
		return isKept
	})
	if len(lost) == 0 {
		return ""
	}
	return "the data under " + display.ListSome(lost) + " is lost"
}

func (it *Item) addReason(text string) { it.Why = strings.TrimPrefix(it.Why+"; "+text, "; ") }

// IndexItems returns items by their keys.
func IndexItems(items []*Item) map[object.Key]*Item {
	index := make(map[object.Key]*Item, len(items))
	for _, it := range items {
		index[it.Key] = it
	}
	return index
}

// GivesAccessTo reports whether doc is a Dependency of a workload, or was generated from one.
func GivesAccessTo(doc object.Object, workload object.Key) bool {
	return workload.Name != "" && order.FindConsumer(doc) == workload
}

// FindOutcome returns the object as the plan leaves it, or the zero Object.
func (it *Item) FindOutcome() object.Object {
	if it.Action == plan.Delete {
		return object.Object{}
	}
	if it.Action == plan.Unchanged || it.Result.IsZero() {
		return it.Live
	}
	return it.Result
}

// DeclaresCanary reports whether the document asks for a canary.
func (it *Item) DeclaresCanary() bool { return manifest.DeclaresCanary(it.Document) }

// ListChangedPaths returns the paths of the fields that change.
func (it *Item) ListChangedPaths() (paths []string) {
	for _, c := range it.Changes {
		paths = append(paths, c.Path)
	}
	return paths
}

// diffResult lists what differs between the live object and the result. It omits the UID of a
// recreated object, which each dry run changes, also in the selector of a Job.
func (it *Item) diffResult() []diff.Change {
	after := it.Result.Tree()
	was, is := it.Live.Meta().UID, it.Result.Meta().UID
	if was != is && was != "" && is != "" {
		if v, err := object.Unmarshal(bytes.ReplaceAll(it.Result.JSON(), []byte(is), []byte(was))); err == nil {
			after = v.(map[string]any)
		}
	}
	before := it.Live.Tree()
	if was == is && it.Live.Meta().ResourceVersion != it.Result.Meta().ResourceVersion {
		// On Kubernetes, a controller may write between the read and the dry run.
		before, after = manifest.DropBookkeeping(before), manifest.DropBookkeeping(after)
	}

	return diff.Compare(it.Kind, manifest.Own(it.Kind, before), manifest.Own(it.Kind, after))
}

// ReplacesPods reports whether a change of its template replaces a workload's pods.
func (it *Item) ReplacesPods() bool {
	return it.ChangesField(".spec.template") && it.rollsPods()
}

// rollsPods reports whether a workload replaces its pods by itself after an update.
func (it *Item) rollsPods() bool {
	if !manifest.ReplacesPods(it.Kind) {
		return false
	}
	strategy, _ := diff.Get(it.Kind, it.Result.Tree(), ".spec.updateStrategy.type")
	return strategy != "OnDelete"
}

// CountPods counts the pods of a workload that start and stop.
func (it *Item) CountPods() plan.Rollout {
	_, had := workload.ReadPods(it.Live)
	_, has := workload.ReadPods(it.Result)
	if it.Action == plan.Create && manifest.HasKind(it.Key, api.DaemonSet) {
		return plan.Rollout{Key: it.Key, PerNode: true}
	}
	if it.Hold.EndsCanary {
		return plan.Rollout{Key: it.Key, Starts: max(0, has-had), Stops: max(0, had-has) + workload.ReadNumber(it.Live, "status", "updatedReplicas", 0)}
	}
	if it.Hold.ChangedPath != "" {
		return plan.Rollout{Key: it.Key, Starts: has, Stops: had, Path: it.Hold.ChangedPath, Pos: it.Origin.Field(it.Hold.ChangedPath)}
	}
	if it.Action == plan.Replace && !it.OnlyGrows() {
		return plan.Rollout{Key: it.Key, Starts: has, Stops: had, Path: it.Immutable, Pos: it.Pos}
	}
	if (it.Action == plan.Update || it.OnlyGrows()) && it.ReplacesPods() {
		r := plan.Rollout{Key: it.Key, Starts: has, Stops: had}
		if i := slices.IndexFunc(it.Changes, plan.FieldChange.IsWrittenInTemplate); i >= 0 {
			r.Path, r.Pos = it.Changes[i].Path, it.Changes[i].Pos
		}
		return r
	}
	return plan.Rollout{Key: it.Key, Starts: max(0, has-had), Stops: max(0, had-has)}
}

// ListScaledAwayClaims returns the claims that a StatefulSet with the retention
// policy whenScaled: Delete gives up in an update.
func (it *Item) ListScaledAwayClaims() (claims []object.Key) {
	if it.Action != plan.Update && !it.OnlyGrows() || !api.StatefulSet.Is(it.Live) {
		return nil
	}
	next, err := api.Decode[appsv1.StatefulSet](it.Result)
	if err != nil {
		return nil
	}
	if policy := next.Spec.PersistentVolumeClaimRetentionPolicy; policy == nil || policy.WhenScaled != appsv1.DeletePersistentVolumeClaimRetentionPolicyType {
		return nil
	}

	isKept := map[object.Key]bool{}
	for _, k := range workload.ListTemplateClaims(it.Result) {
		isKept[k] = true
	}
	return slices.DeleteFunc(workload.ListTemplateClaims(it.Live), func(k object.Key) bool { return isKept[k] })
}

// MayChangeAccess reports whether an item can open or close a connection.
func (it *Item) MayChangeAccess() bool {
	is := func(k api.Kind) bool { return manifest.HasKind(it.Key, k) }
	switch {
	case it.Action == plan.Unchanged || it.Action == plan.Keep || it.Action == plan.Orphan:
		return false
	case !slices.ContainsFunc(api.Workloads, is):
		return slices.ContainsFunc(accessKinds, is) || lower.IsPolicy(it.Live) || lower.IsPolicy(it.Result)
	case it.Action != plan.Update:
		return true
	}
	was, _ := api.PodTemplate(it.Live)
	next, _ := api.PodTemplate(it.Result)
	return was == nil || next == nil || !maps.Equal(was.Labels, next.Labels) || was.Spec.HostNetwork != next.Spec.HostNetwork ||
		!slices.EqualFunc(slices.Concat(was.Spec.InitContainers, was.Spec.Containers), slices.Concat(next.Spec.InitContainers, next.Spec.Containers),
			func(a, b corev1.Container) bool { return slices.Equal(a.Ports, b.Ports) })
}

// accessKinds decide about connections, together with the workloads.
var accessKinds = []api.Kind{api.DependencyKind, api.OfferKind, api.Service, api.NetworkPolicy, api.Namespace, api.ServiceInstanceKind, api.ServiceClassKind, api.BlueprintKind}
