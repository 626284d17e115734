package apply

import (
	"context"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// writBackend is the backend of Writ's own cluster.
type writBackend struct{}

func (writBackend) isTransactional() bool                { return true }
func (writBackend) servesWritKinds() bool                { return true }
func (writBackend) getInlineLimit() int                  { return 3 << 20 }
func (writBackend) trustsRecord(object.Key, string) bool { return true }
func (writBackend) compileBundle(ctx context.Context, p *planner) error {
	if err := checkProtocol(ctx, p.client); err != nil && len(p.bundle.Documents) > 0 { // every member can delete
		return err
	}
	if err := p.expandStoredOperators(ctx); err != nil {
		return err
	}
	return p.joinInstances(ctx)
}

// A ProtocolReader is a client that can tell the protocol levels of the members of Writ's cluster.
type ProtocolReader interface {
	ReadProtocol(context.Context) (*api.ProtocolReport, error)
}

// checkProtocol refuses to write to Writ's cluster while a server or an agent is older than
// this client, because that member might drop or ignore a part of what is written.
func checkProtocol(ctx context.Context, c api.Client) error {
	reader, ok := c.(ProtocolReader)
	if !ok {
		return nil
	}

	report, err := reader.ReadProtocol(ctx)
	if err != nil {
		return err
	}
	if err := report.Check(); err != nil {
		message, hint, _ := strings.Cut(err.Error(), "; ")
		return diag.List{{Code: api.CodeUpgradeNeeded, Message: message, Hint: hint}}
	}
	return nil
}

func (writBackend) orderItems(items []*item)     { moveClassesFirst(items) }
func (writBackend) limitEvents(p *Plan, g *Goal) { g.Since = p.Revision }

func (writBackend) convertDocument(doc object.Object) (object.Object, error) {
	return admission.ToStorageVersion(doc)
}

func (writBackend) explainCollision(live object.Object) (message, hint string) {
	if !admission.IsBuiltInStorageClass(live) {
		return "", ""
	}
	return "has the name of Writ's built-in StorageClass",
		"remove this document to use the built-in class, or rename it; 'writ apply --adopt' replaces the built-in class and needs provisioner: writ.dev/local"
}

func (writBackend) listGenerated(*render.Bundle, string) []render.Document { return nil }

func (writBackend) planMerge(*planner, *item, *transfer) (bool, string) { return false, "" }

func (writBackend) compareAccess(ctx context.Context, p *planner) (accessChange, error) {
	opened, closed, err := p.compareDeclaredAccess(ctx)
	return accessChange{opened: opened, closed: closed}, err
}

func (writBackend) predictProblems(_ context.Context, p *planner) error {
	return p.warnAboutUnsatisfied()
}

func (writBackend) verifyRollback(ctx context.Context, p *planner, changes []*item) error {
	return p.verifyByAuthor(ctx, changes)
}

func (writBackend) findSavedForm(p *Plan, it *item) savedForm {
	return savedForm{merged: !p.ServerSideApply && it.Action == Update}
}

// send ignores an interruption, because only the response tells whether the
// transaction was committed.
func (writBackend) send(ctx context.Context, cm *commit) (result *Result, conflict bool, err error) {
	res, err := cm.client.Transact(context.WithoutCancel(ctx), api.Transaction{Operations: cm.tx.ops})
	if request.IsUnanswered(err) || apierrors.IsInternalError(err) {
		result, err = cm.resolveOutcome(ctx, err)
		return result, false, err
	}
	return cm.readResponse(res, err)
}
