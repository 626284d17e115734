package change

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/desired"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render/annotation"
)

// planExpiringJob says why a Job runs again, and keeps a withheld TTL out of the plan.
func (p *drafter) planExpiringJob(it *Item) {
	switch {
	case manifest.FindJobTTL(it.Document) == nil:
	case it.Live.IsZero() && p.FindVerdict(it.Document) == api.VerdictFailed:
		it.Why = "runs again, because its last run failed"
	case it.Live.IsZero() && p.FindVerdict(it.Document) == api.VerdictUnknown:
		it.Why = "runs again, because it was removed before its result was read"
	case it.Live.IsZero(), manifest.FindJobTTL(it.Live) != nil, annotation.SkipsWait(it.Document):
	case record.FindResult(p.Record.Spec.Journal, it.Key, "") != nil:
		it.Ignored = append(it.Ignored, plan.TTLPath)
	}
}

// planJobResults sets p.JobResults to what is known of the Jobs with a TTL after the commit.
func (p *validator) planJobResults() {
	for _, it := range p.Items {
		ttl := manifest.FindJobTTL(it.Document)
		if ttl == nil || annotation.SkipsWait(it.Document) {
			continue
		}

		result := api.JobResult{Key: it.Key, Run: record.DigestDocument(it.Document), Verdict: api.VerdictUnknown, TTL: ttl}
		if isSameRun := it.Action == plan.Unchanged || it.Action == plan.Update; isSameRun && !it.Ignores(plan.TTLPath) {
			result.Verdict = converge.FindVerdict(converge.Of(it.Live, converge.View{}))
		}
		it.NoWait = result.Verdict == api.VerdictPassed // it may be gone by then
		p.JobResults = append(p.JobResults, result)
	}
}

// markTransientConsumer handles a Dependency of a hook or an expiring Job. Without
// its consumer it is never ready, and the server accepts it only if it is annotated.
func (p *drafter) markTransientConsumer(it *Item) error {
	if len(p.Finished)+len(p.Expiring)+len(p.Skipped) == 0 {
		return nil
	}
	d := manifest.FindDependency(it.Document)
	if d == nil {
		return nil
	}
	consumes := func(k object.Key) bool { return k.Name == d.Spec.Consumer.Name && GivesAccessTo(it.Document, k) }
	absent := slices.ContainsFunc(p.Finished, consumes) || slices.ContainsFunc(slices.Collect(maps.Keys(p.Skipped)), consumes)
	it.NoWait = absent || slices.ContainsFunc(p.Expiring, consumes)
	if !absent {
		return nil
	}
	if !it.Live.IsZero() && it.Live.Meta().Annotations[api.AnnotationTransient] == "" && desired.MatchesRecorded(it.Document, it.Previous) {
		return nil // the server has accepted it before
	}
	tree := it.Object.Tree()
	err := unstructured.SetNestedField(tree, "true", "metadata", "annotations", api.AnnotationTransient)
	if err == nil {
		it.Object, err = object.FromTree(tree)
	}
	return err
}
