package apply

import (
	"context"
	"fmt"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// keepRevisions is how many applications of a release are remembered.
const keepRevisions = 10

// records adds the operations on the Release, on those that objects are taken
// over from, and on the ReleaseRevisions.
func (cm *commit) records(ctx context.Context) error {
	rec := cm.plan.Record
	if rec == nil {
		return nil
	}
	k := api.ReleaseKind.Key(cm.plan.Namespace, cm.plan.Release)
	if rec.Object.IsZero() || rec.Object.Key() != k || rec.Object.APIVersion() != api.ReleaseKind.APIVersion() {
		return fmt.Errorf("read plan: the record is not of %s", k)
	}
	if !cm.same(rec, cm.release.Object) {
		m := Moved{Key: k, What: "was applied again"}
		if c := cm.release.Spec.Canary; c != nil && c.Failure != "" {
			m.What = "had a canary that failed"
		} else if c != nil {
			m.What = "began a canary"
		} else if cm.release.IsIncomplete() {
			m.What = "was changed"
			m.By = "an unfinished apply"
		} else if !cm.release.Object.IsZero() {
			m.By = fmt.Sprintf("%s (revision %d, at %s)", orSomebody(cm.release.Spec.AppliedBy), cm.release.Spec.Revision, cm.release.Spec.AppliedAt.UTC().Format("2006-01-02 15:04:05"))
		}
		cm.moved = append(cm.moved, m)
		return nil
	}
	stored, err := cm.tx.addRecord(rec, cm.plan.Target, cm.transaction, cm.plan.annotateImages())
	if err != nil {
		return err
	}
	for _, other := range cm.plan.Others {
		if other.Object.IsZero() || other.Object.Group() != api.Group || other.Object.Kind() != api.ReleaseKind.Kind || other.UID == "" {
			return fmt.Errorf("read plan: objects are adopted from something that is not a release")
		}
		live, err := request.Get(ctx, cm.client, other.Object.Key())
		if err != nil {
			return err
		}
		if !cm.same(&other, live) {
			cm.moved = append(cm.moved, Moved{Key: other.Object.Key(), What: "was applied again or deleted"})
			continue
		}
		cm.tx.addHistory(api.ReleaseKind, other.operation(other.Object))
	}
	if rec.Amends {
		return nil
	}
	return cm.trimHistory(ctx, stored)
}

func orSomebody(name string) string {
	if name == "" {
		return "an unknown user"
	}
	return name
}

func (cm *commit) same(rec *Record, live object.Object) bool {
	if live.IsZero() {
		return rec.UID == ""
	}
	return rec.UID == live.Meta().UID && rec.ResourceVersion == live.Meta().ResourceVersion
}

func (r *Record) operation(o object.Object) api.Operation {
	if r.UID == "" {
		return api.Operation{Action: api.ActionCreate, Object: o}
	}
	return api.Operation{Action: api.ActionUpdate, Object: o, UID: r.UID, ResourceVersion: r.ResourceVersion}
}

// addRecord adds the writes of a Release, its ReleaseRevision and their chunks,
// and returns what the two store for their documents. annotations are the revision's.
func (t *transaction) addRecord(rec *Record, target Target, id string, annotations map[string]string) (stored []byte, err error) {
	decoded, err := api.Decode[api.Release](rec.Object)
	if err != nil {
		return nil, err
	}
	stored, chunks, err := record.SplitDocuments(decoded, target.backend().getInlineLimit())
	if err != nil {
		return nil, err
	}
	typed := *decoded
	typed.Spec.Transaction, typed.Spec.Documents = id, stored
	if !rec.Amends || typed.Spec.AppliedAt.IsZero() {
		typed.Spec.AppliedAt = timestamp()
	}
	release, err := api.Encode(api.ReleaseKind, &typed)
	if err != nil {
		return nil, err
	}
	revision, err := api.Encode(api.RevisionKind, &api.ReleaseRevision{
		Namespace: typed.Namespace, Name: record.NameRevision(typed.Name, typed.Spec.Revision), Annotations: annotations,
		Spec: api.ReleaseRevisionSpec{Release: typed.Name, Application: typed.Spec.Application},
	})
	if err != nil {
		return nil, err
	}
	for _, chunk := range chunks {
		t.addHistory(api.ConfigMap, api.Operation{Action: api.ActionApply, Object: chunk, FieldManager: api.ManagerApply, Force: true})
	}
	t.addHistory(api.ReleaseKind, rec.operation(release))
	if !rec.Amends {
		t.addHistory(api.RevisionKind, api.Operation{Action: api.ActionCreate, Object: revision})
	}
	return stored, nil
}

// countKept returns how many revisions are kept for a KeepRevisions option.
func countKept(option int) int {
	if option <= 0 {
		return keepRevisions
	}
	return option
}

// trimHistory removes the oldest revisions, and the chunks that neither the
// others nor the new one, which stores stored, refer to.
func (cm *commit) trimHistory(ctx context.Context, stored []byte) error {
	revisions, err := record.ListRevisions(ctx, cm.client, cm.plan.Namespace, cm.plan.Release)
	if err != nil {
		return err
	}
	kept := [][]byte{stored}
	for _, r := range revisions {
		if len(kept) < countKept(cm.options.KeepRevisions) && r.Spec.Revision <= cm.release.Spec.Revision {
			kept = append(kept, r.Spec.Documents)
			continue
		}
		cm.tx.addHistory(api.RevisionKind, r.PlanDeletion())
	}
	unused, err := record.DeleteUnusedChunks(ctx, cm.client, cm.plan.Namespace, cm.plan.Release, kept)
	cm.tx.addHistory(api.ConfigMap, unused...)
	return err
}
