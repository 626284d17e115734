package apply

import (
	"maps"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// findJobTTL returns a Job's ttlSecondsAfterFinished, or nil.
func findJobTTL(o object.Object) *int32 {
	if o.IsZero() || !api.Job.Is(o) {
		return nil
	}
	job, err := api.Decode[batchv1.Job](o)
	if err != nil {
		return nil
	}
	return job.Spec.TTLSecondsAfterFinished
}

// skipFinishedJobs leaves out the Jobs that were applied as they are and that
// their TTL has removed since.
func (p *planner) skipFinishedJobs() {
	p.bundle.Documents = slices.DeleteFunc(p.bundle.Documents, func(d render.Document) bool {
		k := d.Object.Key()
		if findJobTTL(d.Object) == nil {
			return false
		}
		live := p.live.objects[k]
		finished := (live.IsZero() || live.Meta().DeletionTimestamp != "") && matchesRecorded(d.Object, p.release.Previous[k])
		if finished {
			p.finished = append(p.finished, k)
		} else {
			p.expiring = append(p.expiring, k)
		}
		return finished
	})
}

const ttlPath = ".spec.ttlSecondsAfterFinished"

// withholdTTL returns the change of a wave without a Job's TTL. A controller that polls
// would miss the result of a Job that expires, and run it again. Its next plan adds the
// TTL, with the last wave.
func withholdTTL(o ObjectPlan) (_ ObjectPlan, err error) {
	if findJobTTL(o.Object) == nil || o.Action == Update && findJobTTL(o.Base.Object) != nil {
		return o, nil
	}
	tree := o.Object.Tree()
	unstructured.RemoveNestedField(tree, "spec", "ttlSecondsAfterFinished")
	o.Changes = slices.DeleteFunc(slices.Clone(o.Changes), func(c FieldChange) bool { return c.Path == ttlPath })
	o.Object, err = object.FromTree(tree)
	return o, err
}

func setsOnlyTTL(o ObjectPlan) bool {
	return o.Action == Update && api.Job.Is(o.Object) && len(o.Changes) == 1 && o.Changes[0].Path == ttlPath
}

// markTransientConsumer handles a Dependency of a hook or an expiring Job. Without
// its consumer it is never ready, and the server accepts it only if it is annotated.
func (p *planner) markTransientConsumer(it *item) error {
	if len(p.finished)+len(p.expiring)+len(p.skipped) == 0 {
		return nil
	}
	d, _ := dependency(it.doc) // the server reports an invalid one
	if d == nil {
		return nil
	}
	consumes := func(k object.Key) bool { return k.Name == d.Spec.Consumer.Name && givesAccessTo(it.doc, k) }
	absent := slices.ContainsFunc(p.finished, consumes) || slices.ContainsFunc(slices.Collect(maps.Keys(p.skipped)), consumes)
	it.NoWait = absent || slices.ContainsFunc(p.expiring, consumes)
	if !absent {
		return nil
	}
	if !it.live.IsZero() && it.live.Meta().Annotations[api.AnnotationTransient] == "" && matchesRecorded(it.doc, it.previous) {
		return nil // the server has accepted it before
	}
	tree := it.Object.Tree()
	err := unstructured.SetNestedField(tree, "true", "metadata", "annotations", api.AnnotationTransient)
	if err == nil {
		it.Object, err = object.FromTree(tree)
	}
	return err
}
