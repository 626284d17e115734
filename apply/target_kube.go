package apply

import (
	"context"
	"time"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
	"github.com/writ-dev/writ/render"
)

// kubeBackend is the backend of Kubernetes, through package kube.
type kubeBackend struct{}

func (kubeBackend) isTransactional() bool                           { return false }
func (kubeBackend) servesWritKinds() bool                           { return false }
func (kubeBackend) explainCollision(object.Object) (string, string) { return "", "" }

// getInlineLimit leaves room for the inventory, which is in the same ConfigMap.
func (kubeBackend) getInlineLimit() int { return 256 << 10 }

// orderItems does nothing: package kube sorts operations into stages.
func (kubeBackend) orderItems([]*item) {}

func (kubeBackend) trustsRecord(k object.Key, namespace string) bool {
	return record.IsEditable(k, namespace)
}

func (kubeBackend) convertDocument(doc object.Object) (object.Object, error) { return doc, nil }

func (kubeBackend) compileBundle(ctx context.Context, p *planner) error {
	return p.lowerDocuments(ctx)
}

func (kubeBackend) listGenerated(b *render.Bundle, release string) []render.Document {
	documents, _, _ := compileDocuments(b, lower.Options{Release: release}) // its own plan reports errors
	return documents
}

func (kubeBackend) planMerge(p *planner, it *item, t *transfer) (bool, string) {
	version := p.findNewVersion(it, t.entries)
	return version != "" || ownership.EmptiesContainer(ownership.FindApplied(t.entries, api.ManagerApply), t.sent), version
}

func (kubeBackend) compareAccess(ctx context.Context, p *planner) (accessChange, error) {
	return p.compareCompiledAccess(ctx)
}

// predictProblems does nothing: the cluster's autoscalers and provisioners are unknown.
func (kubeBackend) predictProblems(context.Context, *planner) error { return nil }

func (kubeBackend) verifyRollback(ctx context.Context, p *planner, changes []*item) error {
	return p.verifyByMarks(ctx, changes)
}

func (kubeBackend) findSavedForm(_ *Plan, it *item) savedForm {
	return savedForm{generated: it.Sealed && lower.HasTemplate(it.Object)}
}

// send can be interrupted between two objects.
func (kubeBackend) send(ctx context.Context, cm *commit) (result *Result, conflict bool, err error) {
	return cm.readResponse(cm.client.Transact(ctx, api.Transaction{Operations: cm.tx.ops}))
}

// limitEvents goes by time, since Events may be stored with revisions of their own.
// A saved plan may be days old, and Events have whole seconds.
func (kubeBackend) limitEvents(p *Plan, g *Goal) {
	g.NotBefore = time.Now().Add(-min(time.Since(p.Created), time.Minute)).Truncate(time.Second)
}
