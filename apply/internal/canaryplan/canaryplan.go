// Package canaryplan decides which Deployments get a canary, what each canary watches, and
// which changes precede it. It reads the cluster but never writes.
//
// [Decide] returns the canaries of a plan, and [PlanStage] completes the canaries that precede
// one commit. Package canary runs them. apply/DESIGN.md has the reasons.
package canaryplan

import (
	"context"
	"net/url"
	"slices"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// Code is the code of the diagnostics about canaries.
const Code = "CANARY"

// Action is what a plan does to an object.
type Action int

// The actions. Other is for a pruned object that is kept or orphaned.
const (
	Other Action = iota
	Unchanged
	Create
	Update
	Replace
	Delete
)

// Change is one object of a release, whether or not the plan changes it.
type Change struct {
	order.Change
	Action Action
	// Document and Result, the object after the plan, are zero if the object is pruned.
	Document, Result object.Object
	// Paths are the fields that an update changes.
	Paths []string

	// IsExtensible says that a part of the object's update may be written early.
	IsExtensible bool
	// IsLiveConfig marks a ConfigMap whose changes reach running pods.
	IsLiveConfig bool
	// Retires says that a pruned workload serves until the release is ready.
	Retires bool
	// IsSuccessor marks a new workload that takes over requests from serving pods.
	IsSuccessor bool
}

// Deployment is the change of a Deployment that declares a canary.
type Deployment struct {
	Change
	Pos diag.Position
	// Previous is the document that the release applied before, or zero.
	Previous object.Object
	// Hold is zero unless an earlier canary holds the Deployment.
	Hold Hold

	// IsAdopted says that the plan takes the Deployment over.
	IsAdopted bool
	// ChangesTemplate says that the update starts a rollout.
	ChangesTemplate bool

	// ProviderMove describes a Dependency that gets another provider, if there is one.
	ProviderMove string
	// LosesLogin says that the plan ends a login of the running pods at once.
	LosesLogin bool
	// Unreachable says why the new pods get no requests before their Service changes, if so.
	Unreachable string
}

// Input is what the canaries are computed from.
type Input struct {
	Client api.Client
	// ListVisible lists a kind in a namespace, and returns nothing if the user may not.
	ListVisible func(ctx context.Context, k api.Kind, namespace string) ([]object.Object, error)

	// Changes and Deployments are in the order of the plan.
	Changes     []Change
	Deployments []Deployment
	// Documents are the release's documents before Dependencies are compiled for Kubernetes.
	Documents []object.Object
	// Digest identifies the documents.
	Digest string

	// LastCanary is the release's running or failed canary, or nil.
	LastCanary *api.ReleaseCanary
	// RollbackCommand is the quoted command that restores the current revision.
	RollbackCommand string
	// SkipsCanaries says that the user wants no canaries.
	SkipsCanaries bool
	// RepeatsRevision says that the plan only corrects drift.
	RepeatsRevision bool

	// IsKubernetes says that the server has neither Writ's kinds nor metrics of its own.
	IsKubernetes bool
	// Prometheus is the project's setting on Kubernetes, or nil.
	Prometheus *render.Prometheus
	// CheckPrometheusURL, if set, returns an error if canaries may not query a URL.
	CheckPrometheusURL func(*url.URL) error
}

// Canary converts to apply.Canary, which documents the fields.
type Canary struct {
	Key object.Key
	Pos diag.Position
	api.Canary
	Alerts           []object.Key
	Rules            []canary.Rule
	Scraped          bool
	MetricsDeferred  bool
	Prometheus       string
	PrometheusAccess api.PrometheusAccess
}

// findChange returns the change of an object, and whether the release has the object.
func (in Input) findChange(k object.Key) (Change, bool) {
	i := slices.IndexFunc(in.Changes, func(c Change) bool { return c.Key == k })
	if i < 0 {
		return Change{}, false
	}
	return in.Changes[i], true
}

// mayWidenAccessOf reports whether c updates an access rule that a workload's new pods may
// need, and that can precede them.
func (c Change) mayWidenAccessOf(workload object.Key) bool {
	return c.IsExtensible && givesAccessTo(c.Document, workload) && order.OnlyGivesAccess(c.Live) && order.OnlyGivesAccess(c.Document)
}

func givesAccessTo(o object.Object, workload object.Key) bool {
	return order.FindConsumer(o) == workload
}

func hasKind(key object.Key, k api.Kind) bool { return key.Kind == k.Kind && key.Group == k.Group }
