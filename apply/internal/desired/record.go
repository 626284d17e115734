package desired

import (
	"context"
	"fmt"
	"strings"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// MatchesRecorded reports whether a document equals one from a release's record.
func MatchesRecorded(doc, recorded object.Object) bool {
	return !recorded.IsZero() && diff.Identical(record.Redact(doc.Key(), lower.DropOldLogins(doc).Tree()), lower.DropOldLogins(recorded).Tree())
}

// HasBegunNextRevision reports whether an apply has stopped before adding its revision.
func HasBegunNextRevision(r *record.Release) bool {
	if r.Spec.PendingHooks == string(plan.PhasePre) {
		return true
	}
	return r.IsIncomplete() && r.Object.Meta().Annotations[api.AnnotationIncomplete] != r.Spec.Digest
}

// IsLeftOver reports whether an earlier apply has left an object of the inventory for later.
func (p *State) IsLeftOver(k object.Key) bool {
	r := p.Record
	return r.Previous != nil && r.Previous[k].IsZero() && r.Damage == nil && !r.IsIncomplete()
}

// FindUnprotected returns the release's next settings. Only a project changes them.
func (p *State) FindUnprotected() render.Unprotected {
	if p.Forget || p.IsFromHistory() {
		return record.ReadUnprotected(p.Record.Object)
	}
	return p.Given.Unprotected
}

// findStatedFacts returns the project's statements. Documents from the history have no
// project, so the statements of the last apply count.
func (p *builder) findStatedFacts() render.Facts {
	if p.Rollback > 0 {
		return record.ReadFacts(p.Record.Object)
	}
	if p.Given.Kubernetes == nil || p.Target.ServesWritKinds() {
		return render.Facts{}
	}
	return p.Given.Kubernetes.Facts
}

// IsFromOtherRepository reports whether the release is known to be another repository's.
func (p *State) IsFromOtherRepository() bool {
	source := p.Source
	isSameCommit := source != "" && source == p.Record.Spec.Source && !strings.HasSuffix(source, "+changes")
	return !isSameCommit && record.ReadOrigin(p.Record.Object).Differs(p.Origin)
}

// checkRepository keeps a project from replacing another one that has the same name.
func (p *builder) checkRepository() error {
	o := p.Options
	if o.Adopt || !p.IsFromOtherRepository() {
		return nil
	}

	hint := "give this project another name or namespace in writ.yaml; if the repository has moved, apply once with --adopt"
	if o.HasMover {
		hint = "give this project another name or namespace in writ.yaml; if the repository has moved, let the Source adopt once, with 'writ sync add --update --adopt'"
	}
	return diag.List{{
		Code:    "APPLY002",
		Message: fmt.Sprintf("release %s/%s belongs to %s, and this project is in %s", o.Namespace, o.Release, record.ReadOrigin(p.Record.Object), o.Origin),
		Hint:    hint,
	}}
}

// FindOrigin returns the origin to record. Each clone adds what it knows, since a shallow one
// lacks the history and a local one the address.
func (p *State) FindOrigin() git.Origin {
	if p.IsFromOtherRepository() {
		return p.Origin
	}
	return record.ReadOrigin(p.Record.Object).Merge(p.Origin)
}

// findOrigins returns the source positions to record. declared is the bundle before its
// Monitors are compiled.
func (p *builder) findOrigins(ctx context.Context, declared *render.Bundle) (record.Origins, error) {
	if p.KnownOrigins != nil {
		return *p.KnownOrigins, nil
	}
	if restored := p.Restores.ReleaseRevision; restored != nil {
		return record.LoadOrigins(ctx, p.Cluster.Client, restored)
	}

	origins := record.Origins{Objects: map[string]string{}, Alerts: listAlertOrigins(declared)}
	for _, d := range p.Recorded.Documents {
		if d.Origin.Pos.IsValid() {
			origins.Objects[d.Object.Key().String()] = d.Origin.Pos.String()
		}
	}
	return origins, nil
}

// listAlertOrigins returns api.ReleaseSpec.AlertOrigins for a bundle, or nil.
func listAlertOrigins(b *render.Bundle) (origins map[string]string) {
	for _, d := range b.Documents {
		if !api.MonitorKind.Is(d.Object) {
			continue
		}
		m, err := api.Decode[api.Monitor](d.Object)
		if err != nil {
			continue // validation reports it
		}
		for name := range m.Spec.Alerts {
			if pos := d.Origin.Field(api.FieldPath(".spec.alerts", name)); pos.IsValid() {
				if origins == nil {
					origins = map[string]string{}
				}
				origins[m.Namespace+"/"+m.Name+"/"+name] = pos.String()
			}
		}
	}
	return origins
}

// warnIfIncomplete says what the plan does about an apply that stopped halfway.
func (p *builder) warnIfIncomplete() {
	const text = "the last apply of this release stopped halfway; "
	switch o := p.Options; {
	case !p.Record.IsIncomplete(), o.Forget, o.IsSynced:
	case o.Rollback > 0:
		p.Warnings.Add(fmt.Sprintf(text+"this rollback restores revision %d", o.Rollback))
	case p.hasHeldDeployment():
		p.Warnings.Add("the last apply of this release is held at a canary; this one takes over")
	default:
		p.Warnings.Add(text + "this one takes over")
	}
}

// hasHeldDeployment does not go by the record, which the end of an abandoned canary leaves as it is.
func (p *builder) hasHeldDeployment() bool {
	for k := range p.Record.UIDs {
		if canary.ReadState(p.Cluster.Recall(k)) != nil {
			return true
		}
	}
	return false
}

// warnIfCanaryIsUndone is for a user who rolls back to get rid of a failed canary.
func (p *builder) warnIfCanaryIsUndone() {
	spec := p.Record.Spec
	hasFailed := spec.Canary != nil && spec.Canary.Failure != ""
	goesFurtherBack := p.Rollback > 0 && p.Rollback < spec.Revision && !p.Completes
	followsRollback := hasFailed && spec.Rollback > 0 && !spec.AppliedAt.Before(&spec.Canary.FailedAt)

	if hasFailed && goesFurtherBack && !followsRollback {
		p.Warnings.Add(fmt.Sprintf("the failed canary added no revision, so this rollback undoes revision %d", spec.Revision))
	}
}
