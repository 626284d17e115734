package registry

import (
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/quota"
)

// Quotas are charged by the transaction that takes something, and it writes
// their status: so two of them never spend the same rest, since the store takes
// only the first. What is freed is given back in the same way. Only a quota
// that is itself written is counted anew; that is how one starts, and how the
// controller repairs what was written beside a new one.

// complete gives a new pod what the LimitRanges of its namespace have for it,
// and returns those for the pod to be held to.
func (t *tx) complete(k api.Kind, o object.Object) (object.Object, []*corev1.LimitRange, error) {
	if k.GVK() != api.Pod.GVK() {
		return o, nil, nil
	}
	ranges, err := t.listLimitRanges(o.Namespace())
	if err != nil || len(ranges) == 0 {
		return o, nil, err
	}
	was, err := api.Decode[corev1.Pod](o)
	if err != nil {
		return o, nil, apierrors.NewBadRequest(err.Error())
	}
	p := was.DeepCopy()
	said := quota.Complete(&p.Spec, ranges)
	if said == "" {
		return o, ranges, nil
	}
	if p.Annotations == nil {
		p.Annotations = map[string]string{}
	}
	p.Annotations[quota.AnnotationLimits] = said
	next, err := api.Encode(k, p)
	return next, ranges, err
}

func (t *tx) listLimitRanges(namespace string) ([]*corev1.LimitRange, error) {
	var ranges []*corev1.LimitRange
	for r := range t.each(api.LimitRange.Group, api.LimitRange.Kind, namespace) {
		typed, err := api.Decode[corev1.LimitRange](r)
		if err != nil {
			return nil, apierrors.NewInternalError(err)
		}
		ranges = append(ranges, typed)
	}
	return ranges, nil
}

// limited refuses a pod that is outside of the ranges.
func limited(k api.Kind, o object.Object, ranges []*corev1.LimitRange) error {
	if len(ranges) == 0 {
		return nil
	}
	p, err := api.Decode[corev1.Pod](o)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	if err := quota.Limited(&p.Spec, ranges); err != nil {
		return apierrors.NewForbidden(resourceOf(k), keyName(o), err)
	}
	return nil
}

// take is what one object of the transaction took of a quota, and takes now.
type take struct {
	key      object.Key
	kind     api.Kind
	next     object.Object
	was, now corev1.ResourceList
	created  bool
}

// quotas charges everything staged to the quotas of its namespaces. An operation
// that asks for too much gets an error in errs.
func (t *tx) quotas(outs []outcome, errs []error) {
	var namespaces []string
	for _, k := range t.order {
		if k.Namespace != "" && !slices.Contains(namespaces, k.Namespace) {
			namespaces = append(namespaces, k.Namespace)
		}
	}
	index := map[object.Key]int{} // of what goes with an operation, by the first
	for i, o := range slices.Backward(outs) {
		index[o.key] = i
	}
	for _, ns := range namespaces {
		for _, o := range slices.Collect(t.each(api.ResourceQuota.Group, api.ResourceQuota.Kind, ns)) {
			if err := t.charge(o, index, errs); err != nil {
				errs[0] = err
				return
			}
		}
	}
}

// chargeNamespace charges everything staged to the quotas of one namespace.
func (t *tx) chargeNamespace(namespace string) error {
	exceeded := make([]error, 1)
	for _, o := range slices.Collect(t.each(api.ResourceQuota.Group, api.ResourceQuota.Kind, namespace)) {
		if err := t.charge(o, nil, exceeded); err != nil {
			return err
		}
	}
	return exceeded[0]
}

// charge charges one quota and stages its status.
func (t *tx) charge(o object.Object, index map[object.Key]int, errs []error) error {
	q, err := api.Decode[corev1.ResourceQuota](o)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	_, written := t.staged[o.Key()]
	takes := t.takes(q)
	account := quota.Open(q, q.Status.Used)
	switch {
	case written || q.Status.Hard == nil:
		account = t.count(q)
	case len(takes) == 0:
		return nil
	}
	for _, x := range takes {
		account.Free(x.was, x.now)
	}
	for _, x := range takes {
		i := index[x.key]
		if errs[i] != nil {
			continue
		}
		if x.created {
			if missing := quota.Unspecified(q, x.kind, x.next); missing != "" {
				errs[i] = apierrors.NewForbidden(resourceOf(x.kind), x.key.Name, errors.New("failed quota: "+q.Name+": "+missing))
				continue
			}
		}
		if err := account.Charge(x.was, x.now); err != nil {
			errs[i] = apierrors.NewForbidden(resourceOf(x.kind), x.key.Name, err)
		}
	}
	status := account.Status()
	if written && changesReportedLimits(q, t.staged[o.Key()].live) {
		status.Hard = q.Status.Hard // until the controller resets it; spec.hard is what is enforced
	}
	return t.stageStatus(o, status)
}

// changesReportedLimits reports whether a status write has changed q's status.hard.
func changesReportedLimits(q *corev1.ResourceQuota, live object.Object) bool {
	if live.IsZero() || q.Status.Hard == nil {
		return false
	}
	was, err := api.Decode[corev1.ResourceQuota](live)
	return err == nil && was.UID == q.UID && !equality.Semantic.DeepEqual(was.Status.Hard, q.Status.Hard)
}

// takes is what the transaction changes about a quota.
func (t *tx) takes(q *corev1.ResourceQuota) []take {
	var out []take
	for _, key := range t.order {
		if key.Namespace != q.Namespace {
			continue
		}
		k, ok := t.lookup(key.Group, key.Kind)
		if !ok {
			continue
		}
		s := t.staged[key]
		x := take{key: key, kind: k, next: s.next, was: quota.Take(q, k, s.live), now: quota.Take(q, k, s.next), created: s.live.IsZero() && !s.next.IsZero()}
		// A pod that omits a limited resource takes nothing, but must be rejected.
		if len(x.was)+len(x.now) > 0 || x.created && quota.Unspecified(q, k, s.next) != "" {
			out = append(out, x)
		}
	}
	return out
}

// count is what was used of a quota before the transaction.
func (t *tx) count(q *corev1.ResourceQuota) *quota.Account {
	account := quota.Open(q, nil)
	for _, r := range quota.Resources(q) {
		k, ok := t.r.ByResource(r.Group, r.Resource)
		if !ok {
			continue
		}
		for o := range t.snap.List(k.Group, k.Kind, q.Namespace) {
			account.Add(quota.Take(q, k, o))
		}
	}
	return account
}
