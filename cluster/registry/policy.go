package registry

import (
	"context"
	"errors"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/policy"
	"github.com/writ-dev/writ/cluster/store"
)

// SubBinding is the subresource by which a pod gets its node.
const SubBinding = "binding"

func (r *Registry) rulesOf(s store.Snapshot) *policy.Set {
	return r.rules.of(s.Mark(api.AdmissionPolicy.Group, ""), func() *policy.Set { return policy.New(s.List) })
}

// judge asks the policies about one write: those that were there before the
// transaction, so that its operations are all held to the same. next is zero for
// a deletion, old for a creation.
func (t *tx) judge(k api.Kind, sub string, next, old object.Object) error {
	// A policy for all resources must not stop rollouts at the record of their template.
	if t.u.unjudged || t.u.system() && k.GVK() == api.ControllerRevision.GVK() {
		return nil
	}
	rules := t.r.rulesOf(t.snap)
	if rules.Empty() {
		return nil
	}
	r := &policy.Request{Kind: k, Sub: sub, Operation: admissionv1.Update, Object: next, Old: old, DryRun: t.dryRun,
		User: policy.User{Name: t.u.Name, UID: t.u.UID, Groups: t.u.Groups, Extra: t.u.Extra}}
	switch {
	case next.IsZero():
		r.Operation = admissionv1.Delete
	case old.IsZero():
		r.Operation = admissionv1.Create
	}
	v := rules.Judge(context.Background(), view{t}, r)
	t.warnings = append(t.warnings, v.Warnings...)
	if t.u.Annotate != nil {
		for key, value := range v.Annotations {
			t.u.Annotate(key, value)
		}
	}
	if v.Refused == "" {
		return nil
	}
	subject := next
	if next.IsZero() {
		subject = old
	}
	e := apierrors.NewForbidden(resourceOf(k), subject.Name(), errors.New(v.Refused))
	e.ErrStatus.Reason, e.ErrStatus.Code = v.Reason, v.Code
	e.ErrStatus.Details.Causes = append(e.ErrStatus.Details.Causes, metav1.StatusCause{Message: v.Refused})
	return e
}

// typeCheck says in the status of a policy what its expressions get wrong about
// the kinds that it names.
func (t *tx) typeCheck(o object.Object) error {
	p, err := api.Decode[admissionv1.ValidatingAdmissionPolicy](o)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	var kinds []api.Kind
	for _, r := range policy.Resources(p) {
		if k, ok := t.r.ByResource(r.Group, r.Resource); ok && !k.Custom {
			kinds = append(kinds, k)
		}
	}
	return t.stageStatus(o, admissionv1.ValidatingAdmissionPolicyStatus{
		ObservedGeneration: p.Generation, Conditions: p.Status.Conditions,
		TypeChecking: &admissionv1.TypeChecking{ExpressionWarnings: policy.TypeCheck(p, kinds)},
	})
}
