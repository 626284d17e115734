// Package transact turns the writes of a plan into the operations of a transaction, and what the
// server refuses into diagnostics at the places where it was written.
package transact

import (
	"cmp"
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/webhook"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/sleep"
)

// Transaction holds operations and, for each, the write that it belongs to.
type Transaction struct {
	Operations []api.Operation
	Writes     []plan.Write
	// records has the indexes of the operations on the release's history.
	records map[object.Key]bool
}

// Add adds the operations of a write. live is the object as it was last read. The UID and the
// resource version of the base are preconditions, and a creation requires that there is no such object.
func (t *Transaction) Add(w plan.Write, live object.Object) {
	var operations []api.Operation
	if w.Action == plan.Delete || w.Action == plan.Replace {
		operations = append(operations, buildDeletion(w))
	}

	switch {
	case w.Action == plan.Create || w.Action == plan.Replace:
		operations = append(operations, api.Operation{Action: api.ActionCreate, Object: w.Object, FieldManager: api.ManagerApply})
	case (w.Action == plan.Update || w.Action == plan.Unchanged) && !w.Object.IsZero():
		// The plan has listed the conflicts, and the precondition rules out new ones.
		operations = append(operations, api.Operation{
			Action: api.ActionApply, Object: w.Object, UID: w.Base.UID, ResourceVersion: w.Base.ResourceVersion,
			FieldManager: api.ManagerApply, Force: true, Transfer: w.Transfer,
		})
	}

	for _, op := range operations {
		op.Planned = live
		op.CheckedBy = w.CheckedBy
		t.Operations = append(t.Operations, op)
		t.Writes = append(t.Writes, w)
	}
}

func buildDeletion(w plan.Write) api.Operation {
	op := api.Operation{
		Action: api.ActionDelete, Object: request.Identify(w.Base.Object), UID: w.Base.UID, ResourceVersion: w.Base.ResourceVersion,
		Propagation: cmp.Or(w.Propagation, string(metav1.DeletePropagationBackground)),
	}
	if w.LeftBy != "" {
		op.ResourceVersion = "" // orphaning it changes that
	}
	return op
}

// AddHistory adds operations on the release's history.
func (t *Transaction) AddHistory(kind api.Kind, operations ...api.Operation) {
	if t.records == nil {
		t.records = map[object.Key]bool{}
	}
	for _, op := range operations {
		t.records[op.Object.Key()] = true
		t.Operations = append(t.Operations, op)
		t.Writes = append(t.Writes, plan.Write{Key: op.Object.Key(), Object: op.Object, Kind: kind})
	}
}

// IsHistory reports whether operation i is one on the release's history.
func (t *Transaction) IsHistory(i int) bool { return t.records[t.Writes[i].Key] }

// HasResult reports whether the response to operation i is an object of the release as it becomes.
func (t *Transaction) HasResult(i int) bool {
	return !t.IsHistory(i) && t.Operations[i].Action != api.ActionDelete
}

// DeleteNamespaceLast moves the deletion of the release's own namespace behind
// the writes of its record, which a terminating namespace would reject.
func (t *Transaction) DeleteNamespaceLast(name string) {
	i := slices.IndexFunc(t.Writes, func(w plan.Write) bool { return w.Action == plan.Delete && w.Key == api.Namespace.Key("", name) })
	if i >= 0 {
		t.Operations = slices.Concat(t.Operations[:i], t.Operations[i+1:], t.Operations[i:i+1])
		t.Writes = slices.Concat(t.Writes[:i], t.Writes[i+1:], t.Writes[i:i+1])
	}
}

// inlineLimits has how many bytes of packed documents a record holds itself. On Kubernetes, the
// inventory is in the same ConfigMap.
var inlineLimits = map[plan.Target]int{plan.Writ: 3 << 20, plan.Kube: 256 << 10}

// AddRecord adds the writes of a Release, its ReleaseRevision and their chunks,
// and returns what the two store for their documents. annotations are the revision's.
func (t *Transaction) AddRecord(rec *plan.Record, target plan.Target, id string, annotations map[string]string) (stored []byte, err error) {
	decoded, err := api.Decode[api.Release](rec.Object)
	if err != nil {
		return nil, err
	}
	stored, chunks, err := record.SplitDocuments(decoded, inlineLimits[target])
	if err != nil {
		return nil, err
	}
	typed := *decoded
	typed.Spec.Transaction, typed.Spec.Documents = id, stored
	if !rec.Amends || typed.Spec.AppliedAt.IsZero() {
		typed.Spec.AppliedAt = Now()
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
		t.AddHistory(api.ConfigMap, api.Operation{Action: api.ActionApply, Object: chunk, FieldManager: api.ManagerApply, Force: true})
	}
	t.AddHistory(api.ReleaseKind, WriteRecord(rec, release))
	if !rec.Amends {
		t.AddHistory(api.RevisionKind, api.Operation{Action: api.ActionCreate, Object: revision})
	}
	return stored, nil
}

// WriteRecord returns the operation that stores o under the preconditions of r.
func WriteRecord(r *plan.Record, o object.Object) api.Operation {
	if r.UID == "" {
		return api.Operation{Action: api.ActionCreate, Object: o}
	}
	return api.Operation{Action: api.ActionUpdate, Object: o, UID: r.UID, ResourceVersion: r.ResourceVersion}
}

// Now returns the present time as a record stores it.
func Now() metav1.Time { return metav1.NewTime(time.Now().UTC().Truncate(time.Second)) }

// foreignWebhookPatience is how long a dry run waits for a webhook outside the release,
// which may just have been installed.
const foreignWebhookPatience = 30 * time.Second

// DryRun sends the transaction as a dry run. It repeats that while a webhook that is not among the
// objects of the release does not answer.
func (t *Transaction) DryRun(ctx context.Context, c api.Client, release []plan.ObjectPlan) (*api.TransactionResult, error) {
	deadline := time.Now().Add(foreignWebhookPatience)
	for {
		result, err := c.Transact(ctx, api.Transaction{Operations: t.Operations, DryRun: true})
		awaitsWebhook := slices.ContainsFunc(ListCauses(err), func(c Cause) bool {
			f, ok := webhook.ParseFailure(c.Message)
			return ok && FindWebhookService(release, f).Name == ""
		})
		if !awaitsWebhook || time.Now().After(deadline) || !sleep.For(ctx, time.Second) {
			return result, err
		}
	}
}

// FindWebhookService returns the Service of a failed webhook if the release has it, or else the zero Key.
func FindWebhookService(release []plan.ObjectPlan, f webhook.Failure) object.Key {
	service := f.Service
	for _, o := range release {
		if service.Name == "" {
			service = webhook.ListServices(o.GetBase())[f.Name]
		}
	}

	if !slices.ContainsFunc(release, func(o plan.ObjectPlan) bool { return o.Key == service }) {
		return object.Key{}
	}
	return service
}
