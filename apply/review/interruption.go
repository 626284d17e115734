package review

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/internal/desired"
	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/routers"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/chartaccess"
)

// Interruption is something that is unavailable while the change is applied to one environment.
type Interruption struct {
	// Environment is the name of the environment.
	Environment string `json:"environment,omitempty"`
	// Interruption describes what is unavailable, and why.
	apply.Interruption
}

// formatInterruptions has the content of a printed plan. Markdown gives each clause its own line.
func (r *Review) formatInterruptions() (lines []string) {
	for _, i := range r.Interruptions {
		subject := strings.TrimPrefix(i.Environment+": ", ": ") + i.String()
		lines = append(lines, "! "+subject+"; "+strings.Join(i.ListDetails(), "; "))
	}
	return lines
}

// predictOrder assumes that the old documents are running and ready. It returns no changes if it
// cannot predict them.
func (c *comparison) predictOrder(p Pair) (_ []order.Change, interruptions []apply.Interruption) {
	if !p.PredictInterruptions || p.IsSecondInstallation || p.Old == nil || p.New == nil || p.BaseError != nil {
		return nil, nil
	}

	// The planner reports the Secrets that cannot be read.
	if old, _, err := desired.StampValues(p.Old, ""); err == nil {
		p.Old = old
	}
	if next, _, err := desired.StampValues(p.New, ""); err == nil {
		p.New = next
	}

	in := order.Input{IsKubernetes: p.NewTarget == targetKube}
	before, after := chartaccess.Predict(p.Old).Documents, chartaccess.Predict(p.New).Documents
	if in.IsKubernetes {
		old, next := apply.Precompile(p.Old, p.Release), apply.Precompile(p.New, p.Release)
		if len(next.Errors) > 0 {
			return nil, nil // the missing documents would look deleted, and the review reports the errors
		}

		before, after = old.Documents, next.Documents
		in.Declarations = selectObjects(p.New.Documents, api.DependencyKind)
	}

	in.Changes = c.predictChanges(before, after)
	cluster := facts.New(nil, desired.AddSettings(lower.Options{}, p.New).Settings.Facts)
	for i := range in.Changes {
		if change := &in.Changes[i]; in.IsKubernetes {
			change.FindRouters(cluster)
		} else if reference.IsRoute(change.Key) {
			change.Router = routers.Find(api.IngressController)
			change.LiveRouter = change.Router
		}
	}
	in.Surroundings = selectObjects(before, api.Service, api.PersistentVolumeClaim)
	decideFates(in)

	result, _ := order.Compute(in) // only the rollout policies can fail, and they come last
	for _, i := range result.Interruptions {
		c.review.Interruptions = append(c.review.Interruptions, Interruption{p.Environment, apply.Interruption(i)})
		interruptions = append(interruptions, apply.Interruption(i))
	}
	return in.Changes, interruptions
}

func selectObjects(documents []render.Document, kinds ...api.Kind) (objects []object.Object) {
	for _, d := range documents {
		if slices.ContainsFunc(kinds, func(kind api.Kind) bool { return kind.Is(d.Object) }) {
			objects = append(objects, d.Object)
		}
	}
	return objects
}

// predictChanges pairs the documents of two revisions, in the order of a plan.
func (c *comparison) predictChanges(before, after []render.Document) (changes []order.Change) {
	unmatched := map[object.Key]object.Object{}
	for _, d := range before {
		unmatched[d.Object.Key()] = d.Object
	}

	for _, d := range after {
		if !isHook(d.Object) {
			changes = append(changes, c.predictChange(unmatched[d.Object.Key()], d.Object))
		}
		delete(unmatched, d.Object.Key())
	}

	for _, d := range slices.Backward(before) {
		old, isRemoved := unmatched[d.Object.Key()]
		if isRemoved && !isHook(old) && protect.FindKeepMarker(old) == "" {
			changes = append(changes, order.Change{Key: old.Key(), Live: assumeReady(old), Recorded: old, IsWritten: true})
		}
	}
	return changes
}

// predictChange describes a document of the head. old is zero if the base lacks it.
func (c *comparison) predictChange(old, next object.Object) order.Change {
	if old.IsZero() {
		return order.Change{Key: next.Key(), Desired: addDefaults(next), IsWritten: true}
	}

	change := order.Change{Key: next.Key(), Live: assumeReady(old), Recorded: old}
	if bytes.Equal(old.JSON(), next.JSON()) {
		change.Desired = change.Live
		return change
	}

	immutable, _ := c.immutable.FindChanged(old, next) // recordRisks reports a failure
	change.Desired = addDefaults(next)
	change.IsWritten = true
	change.IsReplaced = len(immutable) > 0
	change.ReplacesPods = change.IsReplaced || rollsPods(change.Live, change.Desired)
	return change
}

// rollsPods reports whether a workload replaces its pods by itself after an update.
func rollsPods(live, desired object.Object) bool {
	if !api.Deployment.Is(desired) && !api.StatefulSet.Is(desired) && !api.DaemonSet.Is(desired) {
		return false
	}

	strategy, _, _ := unstructured.NestedString(desired.Tree(), "spec", "updateStrategy", "type")
	old, _ := api.PodTemplate(live)
	next, _ := api.PodTemplate(desired)
	return strategy != "OnDelete" && !equality.Semantic.DeepEqual(old, next)
}

// decideFates sets which old pods serve until their successors are ready, as a plan does.
func decideFates(in order.Input) {
	changes := map[object.Key]*order.Change{}
	for i := range in.Changes {
		change := &in.Changes[i]
		changes[change.Key] = change
		if change.IsReplaced && api.Deployment.Is(change.Live) {
			change.KeepsPods = order.ExplainReplacement(in, change.Key) == ""
		}
	}

	fates, _ := order.ListFates(in)
	for _, fate := range fates {
		changes[fate.Key].MakesWayFor = fate.MakesWayFor
		changes[fate.Key].IsDeferred = fate.MakesWayFor.Name == ""
	}
}

// addDefaults returns a document as a server would store it.
func addDefaults(doc object.Object) object.Object {
	kind, isKnown := api.Lookup(doc.Group(), doc.Kind())
	if !isKnown {
		return doc
	}

	defaulted, _ := admission.Default(kind, doc) // came from JSON
	return cmp.Or(defaulted, doc)
}

// assumeReady returns a document as a live object whose pods or address, if it has any, are ready.
func assumeReady(doc object.Object) object.Object {
	live := addDefaults(doc)
	isBalanced := api.Service.Is(live) && reference.Node{Value: live.Tree()}.Text("spec.type") == "LoadBalancer"
	if !order.IsLongRunning(live) && !isBalanced && !api.Ingress.Is(live) {
		return live
	}

	tree := live.Tree()
	replicas, _, _ := unstructured.NestedFieldNoCopy(tree, "spec", "replicas")
	switch {
	case !order.IsLongRunning(live):
		tree["status"] = map[string]any{"loadBalancer": map[string]any{"ingress": []any{map[string]any{"hostname": "if it has its own"}}}}
	case api.DaemonSet.Is(live):
		const nodes = 2 // a cluster's size is unknown, and a single node would make every rollout a restart
		tree["status"] = map[string]any{"desiredNumberScheduled": nodes, "currentNumberScheduled": nodes, "updatedNumberScheduled": nodes, "numberReady": nodes}
	case replicas != nil:
		tree["status"] = map[string]any{"replicas": replicas, "updatedReplicas": replicas, "readyReplicas": replicas}
	}

	ready, _ := object.FromTree(tree) // came from JSON
	return cmp.Or(ready, live)
}
