package plan

import (
	"encoding/json"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply/internal/canary"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/binding"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// Step is one thing that an apply does. A step begins when the one before it has passed.
type Step struct {
	// Kind says what the step does, and which of the other fields it has.
	Kind StepKind `json:"kind"`
	// Phase is the part of the apply that the step belongs to.
	Phase Phase `json:"phase"`
	// Wave is the number of the step's wave, if the plan has waves.
	Wave *int `json:"wave,omitempty"`
	// Title describes a step that a printed plan lists.
	Title string `json:"title,omitempty"`
	// Writes are committed together.
	Writes []Write `json:"writes,omitempty"`
	// Retained lists the objects that the revision lacks, and that stay in the release's inventory
	// until they are pruned.
	Retained []object.Key `json:"retained,omitempty"`
	// Ready lists the objects that must become ready, or whose kinds must be served.
	Ready []object.Key `json:"ready,omitempty"`
	// Gone lists the objects that must no longer exist. A prune takes them out of the inventory.
	Gone []object.Key `json:"gone,omitempty"`
	// Jobs lists the Jobs with a TTL whose results are recorded after a wait.
	Jobs []object.Key `json:"jobs,omitempty"`
	// Hooks run one at a time.
	Hooks []Hook `json:"hooks,omitempty"`
	// Stopped lists the running hooks of earlier applies, which are deleted.
	Stopped []RunningHook `json:"stopped,omitempty"`
	// Canaries run together.
	Canaries []Canary `json:"canaries,omitempty"`
	// Logins lists the Secrets of existing services that must be complete.
	Logins []Login `json:"logins,omitempty"`
	// NewLogins is what a provider must learn.
	NewLogins *NewLogins `json:"newLogins,omitempty"`
}

// StepKind classifies a [Step].
type StepKind string

// The kinds of a [Step].
const (
	// StepWiden adds what lets two versions serve together, and takes nothing from the running pods.
	StepWiden StepKind = "widen"
	// StepWrite commits writes ahead of their revision.
	StepWrite StepKind = "write"
	// StepCommit commits writes together with the revision. Every plan has exactly one.
	StepCommit StepKind = "commit"
	// StepPrune commits each write once no old pod can notice it.
	StepPrune StepKind = "prune"

	// StepHooks runs the hooks of a phase.
	StepHooks StepKind = "hooks"
	// StepStop deletes running hooks, and waits until their pods have ended.
	StepStop StepKind = "stop"
	// StepCanary creates what new pods need, and tests some of them beside the old pods.
	StepCanary StepKind = "canary"

	// StepAwaitReady waits until objects are ready or gone.
	StepAwaitReady StepKind = "awaitReady"
	// StepAwaitKinds waits until the cluster serves the kinds of objects.
	StepAwaitKinds StepKind = "awaitKinds"
	// StepAwaitOldPods waits until no pod of the release is stopping.
	StepAwaitOldPods StepKind = "awaitOldPods"
	// StepAwaitLabels waits until no pod runs that the release's policies would shut out.
	StepAwaitLabels StepKind = "awaitLabels"
	// StepAwaitLogins waits until the Secrets of existing services are complete.
	StepAwaitLogins StepKind = "awaitLogins"
	// StepAwaitProvider waits until the pods of a provider know their new logins.
	StepAwaitProvider StepKind = "awaitProvider"
	// StepAwaitFiles waits until running pods have the files of the live ConfigMaps.
	StepAwaitFiles StepKind = "awaitFiles"
	// StepAwaitNodes waits briefly until the nodes confirm new access rules and routes.
	StepAwaitNodes StepKind = "awaitNodes"
	// StepPause gives the cluster time to act on a write, where it does not report that.
	StepPause StepKind = "pause"
)

// Phase names a part of an apply.
type Phase string

// The phases of an apply, in order.
const (
	// PhasePrepare commits what old pods keep, and what pre-apply hooks and logins need.
	PhasePrepare Phase = "prepare"
	// PhasePre runs the pre-apply hooks.
	PhasePre Phase = "pre-apply"
	// PhaseCanary tests new pods before the commit that has their Deployments.
	PhaseCanary Phase = "canary"
	// PhaseWave commits a wave and waits until it is ready.
	PhaseWave Phase = "wave"
	// PhaseApply commits the remaining objects and the release's record.
	PhaseApply Phase = "apply"
	// PhaseWait waits until the release is ready.
	PhaseWait Phase = "wait"
	// PhasePost runs the post-apply hooks.
	PhasePost Phase = "post-apply"
	// PhasePrune removes what only the old version needed.
	PhasePrune Phase = "prune"
)

// The phases of delete hooks. When a release is deleted, they run in place of
// [PhasePre] and [PhasePost].
const (
	PhasePreDelete  Phase = "pre-delete"
	PhasePostDelete Phase = "post-delete"
)

// Write is one request that changes an object.
type Write struct {
	// Key identifies the object.
	Key object.Key `json:"key"`
	// Action is what the write does.
	Action Action `json:"action"`
	// Why explains the time or the content of the write, unless that is evident.
	Why string `json:"why,omitempty"`
	// Interim reports whether the write is not the object's planned outcome, but a form that serves
	// until a later step.
	Interim bool `json:"interim,omitempty"`
	// Object is the document to send. The JSON has it only for an interim write, and without
	// Secret values.
	Object object.Object `json:"object,omitzero"`
	// NeededBy lists the workloads whose old pods must end before a workload is deleted.
	NeededBy []object.Key `json:"neededBy,omitempty"`

	// Base is the precondition. It is nil if the object must not exist.
	Base *Base `json:"-"`
	// Ignored lists the fields that keep their live values.
	Ignored []string `json:"-"`
	// IsScaledByOthers is [ObjectPlan.IsScaledByOthers].
	IsScaledByOthers bool `json:"-"`
	// Transfer is the change of field ownership that precedes the write.
	Transfer *api.FieldTransfer `json:"-"`
	// Propagation is the policy of a deletion. Empty means in the background.
	Propagation string `json:"-"`
	// LeftBy is [ObjectPlan.LeftBy].
	LeftBy string `json:"-"`
	// CheckedBy is the Service of a webhook that did not answer the plan's dry run.
	CheckedBy object.Key `json:"-"`
	// IsUnvalidated says that the server has yet to validate the write.
	IsUnvalidated bool `json:"-"`
	// Kind and Origin locate what the server refuses.
	Kind   api.Kind      `json:"-"`
	Origin render.Origin `json:"-"`
}

// NewWrite returns the write that gives an object its planned outcome.
func NewWrite(o ObjectPlan) Write {
	w := Write{Key: o.Key, Action: o.Action, Object: o.Object, Base: o.Base, Ignored: o.Ignored, Transfer: o.Transfer, LeftBy: o.LeftBy}
	w.Origin.Pos = o.Pos
	w.IsScaledByOthers = o.IsScaledByOthers
	if o.KeepsPods {
		w.Propagation = string(metav1.DeletePropagationOrphan)
	}
	return w
}

// GetBase returns the object of Base, or the zero Object.
func (w Write) GetBase() object.Object { return ObjectPlan{Base: w.Base}.GetBase() }

// MarshalJSON implements [json.Marshaler].
func (w Write) MarshalJSON() (_ []byte, err error) {
	if !w.Interim {
		w.Object = object.Object{}
	}
	if w.Base != nil && !w.Object.IsZero() {
		w.Object = w.Base.Mask.Object(w.Object) // it has parts of the live object
	}
	if w.Object, err = seal(w.Object); err != nil {
		return nil, err
	}

	type plain Write
	return json.Marshal(plain(w))
}

// Hook is an object that is recreated before or after an apply. A Job or Pod
// must succeed before the apply continues.
type Hook struct {
	// Key identifies the hook's object.
	Key object.Key `json:"key"`
	// Pos is the source position of the hook's document.
	Pos diag.Position `json:"pos,omitzero"`
	// Weight orders the hooks of a phase. Lower values run first.
	Weight int `json:"weight,omitempty"`
	// Object is the document to create. In JSON, Secret values are replaced by digests.
	Object object.Object `json:"object"`
	// Replaces is the UID of an existing object that the hook replaces. It is empty if
	// there is none, or if the object is from an earlier run of the hook.
	Replaces string `json:"replaces,omitempty"`
	// DeleteOnSuccess reports whether the object is deleted after the hook succeeds.
	DeleteOnSuccess bool `json:"deleteOnSuccess,omitempty"`
	// DeleteOnFailure reports whether the object is deleted after the hook fails.
	DeleteOnFailure bool `json:"deleteOnFailure,omitempty"`
	// IsUnchanged reports whether the current revision has the same document for an apply's hook.
	IsUnchanged bool `json:"unchanged,omitempty"`
	// HasPassed reports whether the hook has succeeded in the apply that this one resumes.
	HasPassed bool `json:"passed,omitempty"`
}

// DeleteHook is a change to a hook that runs when the release is deleted.
type DeleteHook struct {
	object.Key
	// Action says whether the hook is added, changed or removed.
	Action Action `json:"action,omitempty"`
}

// MarshalJSON implements [json.Marshaler]. It replaces Secret values with digests.
func (h Hook) MarshalJSON() (_ []byte, err error) {
	if h.Object, err = seal(h.Object); err != nil {
		return nil, err
	}

	type plain Hook
	return json.Marshal(plain(h))
}

// RunningHook is a hook's Job or Pod that an earlier apply has left running.
type RunningHook struct {
	// Key identifies the hook's object.
	Key object.Key `json:"key"`
	// UID distinguishes it from later runs.
	UID string `json:"uid"`
	// MustStop makes the apply fail, instead of warning, if the hook's pods do not end in time.
	MustStop bool `json:"mustStop,omitempty"`
	// KeptUID identifies a live Job of that name which is not deleted, because it has ended
	// or is a later run.
	KeptUID string `json:"keptUID,omitempty"`
}

// Canary is the planned test of one Deployment's new pods in [PhaseCanary].
type Canary struct {
	// Key identifies the Deployment.
	Key object.Key `json:"key"`
	// Pos is the source position of the Deployment.
	Pos diag.Position `json:"pos,omitzero"`
	// Canary holds the configured steps and checks.
	api.Canary
	// Alerts lists the workloads whose alerts the canary watches: the Deployment and
	// its consumers.
	Alerts []object.Key `json:"alerts,omitempty"`
	// Rules lists the declared alerts of those workloads, each of which must be evaluated.
	Rules []canary.Rule `json:"rules,omitempty"`
	// Scraped reports whether the new pods must be scraped.
	Scraped bool `json:"scraped,omitempty"`
	// MetricsDeferred reports whether the way in which the new pods are to be scraped is
	// applied only after the canary.
	MetricsDeferred bool `json:"metricsDeferred,omitempty"`
	// Prometheus is the Service or URL to query for metrics on Kubernetes.
	Prometheus string `json:"prometheus,omitempty"`
	// PrometheusAccess names the Secret and the tenant for those queries.
	PrometheusAccess api.PrometheusAccess `json:"prometheusAccess,omitzero"`
}

// Login is a Secret with the credentials of an existing service or of an operator's instance.
// An apply waits until it can be used.
type Login struct {
	// Secret identifies the Secret, and Pos is where it is named.
	Secret object.Key    `json:"secret"`
	Pos    diag.Position `json:"pos,omitzero"`
	// Keys lists the keys that it must have.
	Keys []string `json:"keys"`
	// URLKeys lists the keys whose values must need no escaping in a URL.
	URLKeys []string `json:"urlKeys,omitempty"`
	// Resources lists the operator's custom resources that must be ready too.
	Resources []object.Key `json:"resources,omitempty"`
	// ResourceVersion is that of the Secret when the plan was made, if it existed.
	ResourceVersion string `json:"resourceVersion,omitempty"`
}

// Validate returns what is wrong with the Secret, which is zero if it does not exist.
func (l Login) Validate(o object.Object) *api.Problem {
	if len(l.Keys) == 0 {
		return nil
	}

	var secret *corev1.Secret
	if !o.IsZero() {
		secret, _ = api.Decode[corev1.Secret](o) // one that is invalid is reported as a document
	}

	credentials, problem := binding.ReadSecret(l.Secret, secret, l.Keys)
	if problem != nil {
		return problem
	}
	return binding.CheckURLKeys(l.Secret, credentials, l.URLKeys)
}

// Describe returns a problem of the Secret at the place that names it.
func (l Login) Describe(p *api.Problem) diag.Diagnostic {
	return diag.Diagnostic{Code: api.CodeBinding, Pos: l.Pos, Message: p.Message, Hint: p.Hint}
}

// NewLogins are logins that a running provider on Kubernetes must learn before its
// consumers get them.
type NewLogins struct {
	// Secret identifies the Secret that the provider's pods mount.
	Secret object.Key `json:"secret"`
	// Users lists the new user names.
	Users []string `json:"users"`
}

// Has reports whether the plan has a step of some kind.
func (p *Plan) Has(kind StepKind) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Kind == kind })
}

// HasWaves reports whether the plan's objects are committed in several waves.
func (p *Plan) HasWaves() bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Phase == PhaseWave })
}

// HasCanaries reports whether the plan tests new pods before it replaces old ones.
func (p *Plan) HasCanaries() bool { return p.Has(StepCanary) }

// IsStaged reports whether the plan has hooks, waves or canaries, or writes a part of a change early.
func (p *Plan) IsStaged() bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool {
		widensUpdate := s.Kind == StepWiden && slices.ContainsFunc(s.Writes, func(w Write) bool { return w.Action == Update })
		return widensUpdate || s.Kind == StepWrite || s.Kind == StepHooks || s.Kind == StepCanary
	})
}

// FindStep returns the first step of a kind in a phase, or the zero Step.
func (p *Plan) FindStep(kind StepKind, phase Phase) Step {
	for _, s := range p.Steps {
		if s.Kind == kind && s.Phase == phase {
			return s
		}
	}
	return Step{}
}

// ListHooks returns the hooks of a phase in the order in which they run.
func (p *Plan) ListHooks(phase Phase) []Hook { return p.FindStep(StepHooks, phase).Hooks }

// ListAwaited returns the objects that must be ready once the plan is committed.
func (p *Plan) ListAwaited() []object.Key { return p.FindStep(StepAwaitReady, PhaseWait).Ready }

// ListDeferred returns the objects that are deleted only once the release is ready.
func (p *Plan) ListDeferred() (keys []object.Key) {
	for _, w := range p.FindStep(StepPrune, PhasePrune).Writes {
		if w.Action == Delete {
			keys = append(keys, w.Key)
		}
	}
	return keys
}

// ListRolloutPolicies returns the NetworkPolicies that are created first, and keep the connections
// of old pods open until the release is ready.
func (p *Plan) ListRolloutPolicies() (policies []object.Object) {
	for _, w := range p.FindStep(StepWiden, PhasePrepare).Writes {
		if lower.IsRolloutPolicy(w.Object) {
			policies = append(policies, w.Object)
		}
	}
	return policies
}

// IdentifyHookRun returns the run of a release's hooks in a phase of a revision.
func IdentifyHookRun(r Ref, digest string, revision int64, phase Phase) hook.Run {
	return hook.Run{
		Namespace: r.Namespace, Release: r.Release, Revision: revision,
		Phase: hook.Phase(phase), ShortDigest: record.ShortDigest([]byte(digest)),
	}
}
