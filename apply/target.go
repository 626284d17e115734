package apply

import (
	"context"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// Target is a type of cluster.
type Target string

// The supported targets.
const (
	// Writ is a Writ cluster, where a commit is one transaction. It is the zero Target.
	Writ Target = ""
	// Kube is a Kubernetes cluster, where objects are applied individually. It requires
	// a client from [github.com/writ-dev/writ/apply/kube].
	Kube Target = "kube"
)

// backend has the operations that each target implements in its own way. Other code in this
// package does not compare a Target. Where it skips or adds work for one target, it asks
// isTransactional or servesWritKinds.
type backend interface {
	// isTransactional reports whether a commit succeeds or fails as a whole.
	isTransactional() bool
	// servesWritKinds reports whether the server validates Writ's kinds and acts on them.
	servesWritKinds() bool
	// getInlineLimit returns how many bytes of packed documents a record holds itself.
	getInlineLimit() int
	// trustsRecord reports whether a release record in a namespace is evidence
	// about an object. If not, the object needs a mark.
	trustsRecord(k object.Key, namespace string) bool

	// convertDocument returns a document in the API version that is applied.
	convertDocument(doc object.Object) (object.Object, error)
	// compileBundle replaces the documents that the server cannot act on.
	compileBundle(ctx context.Context, p *planner) error
	// listGenerated returns what compileBundle would make of a bundle, without reading the cluster.
	listGenerated(b *render.Bundle, release string) []render.Document
	// explainCollision returns a specific message for a document that names an
	// existing object, or "".
	explainCollision(live object.Object) (message, hint string)
	// planMerge reports whether the client must merge an item although no field changes
	// its owner, and returns the new API version of its fields, if any.
	planMerge(p *planner, it *item, t *transfer) (needed bool, apiVersion string)
	// orderItems sorts a plan's items into the order of their operations.
	orderItems(items []*item)
	// compareAccess returns what a plan does to connections.
	compareAccess(ctx context.Context, p *planner) (accessChange, error)
	// predictProblems warns of what the cluster will accept but not run.
	predictProblems(ctx context.Context, p *planner) error
	// verifyRollback checks that the writer of a revision could make these changes.
	verifyRollback(ctx context.Context, p *planner, changes []*item) error

	// findSavedForm says how a plan file stores an item's document.
	findSavedForm(p *Plan, it *item) savedForm
	// send commits a transaction. On a write conflict it returns the server's error unchanged.
	send(ctx context.Context, cm *commit) (result *Result, conflict bool, err error)
	// limitEvents excludes the Events from before a plan.
	limitEvents(p *Plan, g *Goal)
}

// savedForm is how a plan file stores a document, if not as it is sent.
type savedForm struct {
	// merged is set if the file has the result of a client-side merge instead.
	merged bool
	// generated is set for a Secret whose values do not come from the bundle.
	generated bool
}

func (t Target) backend() backend {
	if t == Kube {
		return kubeBackend{}
	}
	return writBackend{}
}

// FormatFlag returns what the command writ needs appended to select the target. It is
// empty or begins with a space.
func (t Target) FormatFlag() string {
	if t == Writ {
		return ""
	}
	return " --target " + string(t)
}

// IsTransactional reports whether a commit succeeds or fails as a whole.
func (t Target) IsTransactional() bool { return t.backend().isTransactional() }

// ServesWritKinds reports whether the API server itself validates Writ's kinds and
// records the author of a Source. On Kubernetes, a Source is a custom resource.
func (t Target) ServesWritKinds() bool { return t.backend().servesWritKinds() }
