package desired

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// skipDocuments removes the documents for which explain returns a reason. An
// object that the release already has under such a name stays as it is.
func (p *builder) skipDocuments(explain func(object.Object) string) {
	rest := *p.Bundle
	rest.Documents = slices.DeleteFunc(slices.Clone(rest.Documents), func(d render.Document) bool {
		why := explain(d.Object)
		if why != "" {
			p.Skipped[d.Object.Key()] = true
			p.Warnings.Add(fmt.Sprintf("%s is skipped: %s", d.Object.Key(), why))
		}
		return why != ""
	})
	p.Bundle = &rest
}

// skipLostSecrets leaves out the Secrets that a rollback cannot restore, because
// history has no values and the cluster no longer has them either.
func (p *builder) skipLostSecrets() {
	p.skipDocuments(func(doc object.Object) string {
		if !secret.Is(doc.Key()) || !secret.Blank(doc) {
			return ""
		}
		data, _ := doc.Tree()["data"].(map[string]any)
		present, _ := manifest.TreeOf(p.Cluster.Recall(doc.Key()))["data"].(map[string]any)
		lost := slices.DeleteFunc(slices.Sorted(maps.Keys(data)), func(key string) bool { return present[key] != nil })
		if len(lost) == 0 {
			return ""
		}
		why := "the value of " + display.ListSome(lost) + " cannot be restored, because history keeps no Secret values"
		readsIt := func(d render.Document) bool {
			return slices.ContainsFunc(reference.ListDataSources(d.Object), func(r reference.Reference) bool {
				return r.Target == doc.Key() && (len(r.Keys) == 0 || slices.ContainsFunc(r.Keys, func(k reference.Node) bool { return slices.Contains(lost, k.Text("")) }))
			})
		}
		if !slices.ContainsFunc(p.Bundle.Documents, readsIt) {
			return why + "; no pod of this release reads it there [APPLY005]"
		}
		return why + "; pods that need it will not start until you apply that revision's sources [APPLY005]"
	})
}

// skipFinishedJobs leaves out the Jobs that have passed as they are, and that their TTL
// has removed since.
func (p *builder) skipFinishedJobs() {
	p.Bundle.Documents = slices.DeleteFunc(p.Bundle.Documents, func(d render.Document) bool {
		k := d.Object.Key()
		if manifest.FindJobTTL(d.Object) == nil {
			return false
		}

		live := p.Cluster.Recall(k)
		isGone := live.IsZero() || live.Meta().DeletionTimestamp != ""
		if isGone && p.FindVerdict(d.Object) == api.VerdictPassed {
			p.Finished = append(p.Finished, k)
			return true
		}
		p.Expiring = append(p.Expiring, k)
		return false
	})
}

// FindVerdict returns how the last run of a Job's document has ended, or "" if it had none.
func (p *State) FindVerdict(doc object.Object) api.Verdict {
	isRecorded := MatchesRecorded(doc, p.Record.Previous[doc.Key()])
	result := record.FindResult(p.Record.Spec.Journal, doc.Key(), "")

	switch {
	case result != nil && (result.Run == record.DigestDocument(doc) || result.Run == "" && isRecorded):
		return result.Verdict
	case isRecorded:
		return api.VerdictPassed
	}
	return ""
}

// MayRepair reports whether an object still belongs to the current revision.
func (p *State) MayRepair(k object.Key) bool {
	r := p.Record
	live := p.Cluster.Recall(k)
	_, isListed := r.UIDs[k]

	switch {
	case live.IsZero() && r.HasOnlyExtended(k):
		return true
	case manifest.HasKind(k, api.Job), canary.ReadState(live) != nil, r.HasWritten(k):
		return false
	case !isListed && !r.Previous[k].IsZero(): // another release has adopted it
		return false
	}
	return live.IsZero() || live.Meta().DeletionTimestamp == ""
}

// selectRepairs leaves out the objects that no longer belong to the current revision.
func (p *builder) selectRepairs() error {
	if p.Record.Spec.Revision != p.Repairs {
		key := api.ReleaseKind.Key(p.Namespace, p.Release)
		return diag.List{{Code: "STALE", Object: key.String(), Message: "was applied again during the repair; nothing was applied", Hint: "plan again"}}
	}
	if p.Record.HasUnlistedWrites() {
		return errors.New("its last apply stopped halfway, and it is unknown which objects that changed; complete it or roll it back")
	}

	p.Bundle.Documents = slices.DeleteFunc(p.Bundle.Documents, func(d render.Document) bool {
		k := d.Object.Key()
		if manifest.HasKind(k, api.Job) && p.Cluster.Recall(k).IsZero() {
			p.Skipped[k] = true
		}
		p.Untouched[k] = !p.MayRepair(k)
		return p.Untouched[k]
	})
	return nil
}
