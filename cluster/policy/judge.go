package policy

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/expression"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	// maxCost is what one policy may cost for one request, as in Kubernetes.
	maxCost = 10_000_000
	// maxTime bounds the evaluation of all policies for one request.
	maxTime = 5 * time.Second
	// maxMessage bounds what an expression may say, in bytes.
	maxMessage = 5 << 10

	// annotationFailure is the audit annotation that lists breaches.
	annotationFailure = "validation.policy.admission.k8s.io/validation_failure"
)

// codes are the reasons that a policy may give for a refusal.
var codes = map[metav1.StatusReason]int32{
	metav1.StatusReasonInvalid: http.StatusUnprocessableEntity, metav1.StatusReasonForbidden: http.StatusForbidden,
	metav1.StatusReasonUnauthorized: http.StatusUnauthorized, metav1.StatusReasonRequestEntityTooLarge: http.StatusRequestEntityTooLarge,
}

// User is who asks.
type User struct {
	Name, UID string
	Groups    []string
	Extra     map[string][]string
}

// Request is one write that policies are asked about.
type Request struct {
	Kind api.Kind
	// Sub is the subresource, such as status.
	Sub       string
	Operation admissionv1.OperationType
	// Object is as it is to be, Old as it was; zero where there is none.
	Object, Old object.Object
	User        User
	DryRun      bool
	// Offline says that nobody asks yet, and that the state is a part of what will
	// be there: what needs to know more is passed over.
	Offline bool
}

// subject is the object that there is.
func (r *Request) subject() object.Object {
	if r.Object.IsZero() {
		return r.Old
	}
	return r.Object
}

func (r *Request) name() string { return r.subject().Name() }

// Verdict is what the policies say to a request.
type Verdict struct {
	// Refused is why it may not be; empty when it may. Reason and Code are for
	// the answer.
	Refused string
	Reason  metav1.StatusReason
	Code    int32
	// Warnings are for who asked, Annotations for the audit log.
	Warnings    []string
	Annotations map[string]string
}

// Judge asks all policies about a request.
func (s *Set) Judge(ctx context.Context, state State, r *Request) Verdict {
	j := &judge{state: state, request: r}
	if s.Empty() || isExempt(r.Kind) {
		return j.verdict
	}
	if r.Kind.Namespaced {
		j.namespace, _ = state.Get(api.Namespace.Key("", r.subject().Namespace()))
	}
	var cancel context.CancelFunc
	j.ctx, cancel = context.WithTimeout(ctx, maxTime)
	defer cancel()
	for _, p := range s.policies {
		if r.Offline && p.asksWho() || !p.match.matches(r, j.namespace) {
			continue
		}
		for _, b := range p.bindings {
			if b.match.matches(r, j.namespace) {
				j.bound(p, b)
			}
		}
	}
	if len(j.breaches) > 0 {
		list, _ := json.Marshal(j.breaches) // texts and numbers always have a form
		j.annotate(annotationFailure, string(list))
	}
	return j.verdict
}

// judge works out one verdict.
type judge struct {
	ctx       context.Context
	state     State
	request   *Request
	namespace object.Object
	// values are those of the variables that all policies share; made when first
	// needed.
	values   map[string]any
	breaches []breach
	verdict  Verdict
}

// breach is an entry of annotationFailure.
type breach struct {
	Message string                         `json:"message"`
	Policy  string                         `json:"policy"`
	Binding string                         `json:"binding"`
	Index   int                            `json:"expressionIndex"`
	Actions []admissionv1.ValidationAction `json:"validationActions"`
}

func (j *judge) annotate(key, value string) {
	if j.verdict.Annotations == nil {
		j.verdict.Annotations = map[string]string{}
	}
	j.verdict.Annotations[key] = value
}

// bound applies a policy where a binding says so, once for each parameter.
func (j *judge) bound(p *bound, b *binding) {
	if p.fault != "" {
		j.unable(p, b, p.fault)
		return
	}
	params, err := j.params(p, b)
	if err != nil {
		j.unable(p, b, "failed to configure binding: "+err.Error())
		return
	}
	for _, o := range params {
		e := &evaluation{judge: j, policy: p, binding: b, meter: expression.Meter{Limit: maxCost}, values: j.shared()}
		if p.spec.ParamKind != nil {
			e.values["params"] = treeOrNil(o)
		}
		e.run()
	}
}

// unable is for a policy that cannot be asked.
func (j *judge) unable(p *bound, b *binding, why string) {
	if ignores(p.Policy) || j.request.Offline {
		return
	}
	j.refuse(p, b, why, metav1.StatusReasonInvalid)
}

func ignores(p *Policy) bool {
	return p.spec.FailurePolicy != nil && *p.spec.FailurePolicy == admissionv1.Ignore
}

// refuse keeps the first reason.
func (j *judge) refuse(p *bound, b *binding, message string, reason metav1.StatusReason) {
	if j.verdict.Refused == "" {
		j.verdict.Refused = fmt.Sprintf("ValidatingAdmissionPolicy '%s' with binding '%s' denied request: %s", p.name, b.name, message)
		j.verdict.Reason, j.verdict.Code = reason, codes[reason]
	}
}

// params finds the parameters of a binding: one that is zero for a policy without.
func (j *judge) params(p *bound, b *binding) ([]object.Object, error) {
	ref := b.spec.ParamRef
	if p.spec.ParamKind == nil || ref == nil {
		return []object.Object{{}}, nil
	}
	group, _, ok := strings.Cut(p.spec.ParamKind.APIVersion, "/")
	if !ok {
		group = ""
	}
	k, ok := j.state.Lookup(group, p.spec.ParamKind.Kind)
	if !ok || k.APIVersion() != p.spec.ParamKind.APIVersion {
		return nil, fmt.Errorf("no kind %s is served in %s", p.spec.ParamKind.Kind, p.spec.ParamKind.APIVersion)
	}
	namespace := ref.Namespace
	switch {
	case !k.Namespaced && namespace != "":
		return nil, fmt.Errorf("paramRef.namespace must not be provided for a cluster-scoped `paramKind`")
	case k.Namespaced && namespace == "":
		if namespace = j.request.subject().Namespace(); namespace == "" {
			return nil, fmt.Errorf("cannot use namespaced paramRef in policy binding that matches cluster-scoped resources")
		}
	}
	var out []object.Object
	if ref.Name != "" {
		if o, ok := j.state.Get(k.Key(namespace, ref.Name)); ok {
			out = append(out, o)
		}
	} else if s, err := metav1.LabelSelectorAsSelector(ref.Selector); err == nil {
		for o := range j.state.List(k.Group, k.Kind, namespace) {
			if s.Matches(labels.Set(o.Meta().Labels)) {
				out = append(out, o)
			}
		}
	}
	if len(out) == 0 && (ref.ParameterNotFoundAction == nil || *ref.ParameterNotFoundAction == admissionv1.DenyAction) {
		return nil, fmt.Errorf("no params found for policy binding with `Deny` parameterNotFoundAction")
	}
	return out, nil
}

// shared returns the values that all expressions may use.
func (j *judge) shared() map[string]any {
	if j.values == nil {
		r := j.request
		kind := map[string]any{"group": r.Kind.Group, "version": r.Kind.Version, "kind": r.Kind.Kind}
		resource := map[string]any{"group": r.Kind.Group, "version": r.Kind.Version, "resource": r.Kind.Resource}
		extra := map[string]any{}
		for name, list := range r.User.Extra {
			extra[name] = texts(list)
		}
		j.values = map[string]any{
			"object": treeOrNil(r.Object), "oldObject": treeOrNil(r.Old),
			"namespaceObject": namespaceType.Value(treeOrNil(j.namespace)),
			"request": requestType.Value(map[string]any{
				"kind": kind, "resource": resource, "subResource": r.Sub, "requestKind": kind, "requestResource": resource, "requestSubResource": r.Sub,
				"name": r.name(), "namespace": r.subject().Namespace(), "operation": string(r.Operation), "dryRun": r.DryRun,
				"userInfo": map[string]any{"username": r.User.Name, "uid": r.User.UID, "groups": texts(r.User.Groups), "extra": extra},
			}),
		}
	}
	values := make(map[string]any, len(j.values)+4)
	maps.Copy(values, j.values)
	return values
}

func texts(list []string) []any {
	out := make([]any, len(list))
	for i, s := range list {
		out[i] = s
	}
	return out
}

func treeOrNil(o object.Object) any {
	if o.IsZero() {
		return nil
	}
	return o.Tree()
}

// evaluation is one policy asked with one parameter.
type evaluation struct {
	*judge
	policy  *bound
	binding *binding
	meter   expression.Meter
	values  map[string]any
}

// matchConditions reports whether all conditions hold. As in Kubernetes, a false
// condition outweighs an error in another, and an error counts as a violation.
func (e *evaluation) matchConditions() bool {
	failure := ""
	for _, c := range e.policy.conditions {
		switch ok, err := c.program.Bool(e.ctx, e.values, &e.meter); {
		case err != nil:
			failure = cmp.Or(failure, fmt.Sprintf("failed to evaluate match condition %s: %v", c.name, err))
		case !ok:
			return false
		}
	}
	if failure != "" && !ignores(e.policy.Policy) && !e.request.Offline {
		e.breach(0, failure, metav1.StatusReasonInvalid)
	}
	return failure == ""
}

func (e *evaluation) run() {
	if !e.matchConditions() {
		return
	}
	for _, v := range e.policy.variables {
		e.values[variablePrefix+v.name] = expression.Lazy(func() (any, error) { return v.program.Value(e.ctx, e.values, &e.meter) })
	}
	for i, v := range e.policy.validations {
		ok, err := v.rule.Bool(e.ctx, e.values, &e.meter)
		switch {
		case err != nil && !ignores(e.policy.Policy):
			text := strings.TrimSpace(e.policy.spec.Validations[i].Expression)
			e.breach(i, fmt.Sprintf("expression '%s' resulted in error: %v", text, err), metav1.StatusReasonInvalid)
		case err == nil && !ok:
			e.breach(i, e.message(v), v.reason)
		}
	}
	for _, a := range e.policy.annotations {
		v, err := a.program.Value(e.ctx, e.values, &e.meter)
		switch {
		case err != nil && !ignores(e.policy.Policy):
			e.unable(e.policy, e.binding, fmt.Sprintf("failed to evaluate audit annotation %s: %v", a.name, err))
		case err == nil && v != nil:
			if text, err := a.program.Text(e.ctx, e.values, &e.meter); err == nil {
				e.annotate(a.name, text[:min(len(text), maxMessage)])
			}
		}
	}
}

// message is what a breach of a rule is told as.
func (e *evaluation) message(v validation) string {
	if v.message != nil {
		text, err := v.message.Text(e.ctx, e.values, &e.meter)
		if text = strings.TrimSpace(text); err == nil && text != "" && len(text) <= maxMessage && !strings.Contains(text, "\n") {
			return text
		}
	}
	return v.text
}

// breach does what the binding says about the breach of a rule.
func (e *evaluation) breach(index int, message string, reason metav1.StatusReason) {
	actions := e.binding.spec.ValidationActions
	if slices.Contains(actions, admissionv1.Deny) {
		e.refuse(e.policy, e.binding, message, reason)
	}
	if slices.Contains(actions, admissionv1.Warn) {
		e.verdict.Warnings = append(e.verdict.Warnings, fmt.Sprintf("Validation failed for ValidatingAdmissionPolicy '%s' with binding '%s': %s", e.policy.name, e.binding.name, message))
	}
	if slices.Contains(actions, admissionv1.Audit) {
		e.breaches = append(e.breaches, breach{Message: message, Policy: e.policy.name, Binding: e.binding.name, Index: index, Actions: actions})
	}
}
