package dependency

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
)

// activationDelay lets a running provider learn a password before its consumer does.
const activationDelay = 3 * api.BindingRefresh

// planBindings returns the writes that give each Dependency on a class its Binding,
// and the times at which a credential changes. hasStalePods says that pods of the
// consumer may have old variables.
func planBindings(v *view, p access.Policy, hasStalePods bool, now time.Time) (ops []api.Operation, due []time.Time, err error) {
	for _, e := range p.Edges {
		if e.Dependency.IsZero() {
			continue
		}
		d, err := api.Decode[api.Dependency](e.Dependency)
		if err != nil {
			return nil, nil, err
		}
		namespace, live := d.Namespace, access.FindBinding(v, d)
		if o, ok := v.Get(api.BindingKind.Key(namespace, d.Name)); ok && live == nil {
			ops = append(ops, controller.DeleteOperation(o))
		}
		spec, wanted := access.IdentifyBinding(v, d)
		if !wanted || isTerminating(v, namespace) {
			continue
		}
		next, write := api.Binding{Namespace: namespace, Name: d.Name, Spec: spec}, controller.CreateOperation
		if live != nil {
			next, write = *live, controller.UpdateOperation
		}
		next.Spec.Chain = access.BuildChain(v, d)
		s := newSchedule(v, d, spec.Offer)
		s.hasVariables = d.Spec.HasVariables()
		s.hasStalePods = hasStalePods
		due = append(due, s.advance(&next.Spec, d.Annotations[api.AnnotationRotate], now)...)
		if live == nil || !equality.Semantic.DeepEqual(live.Spec, next.Spec) {
			op, err := write(api.BindingKind, &next)
			if err != nil {
				return nil, nil, err
			}
			ops = append(ops, op)
		}
	}
	return ops, due, nil
}

func isTerminating(v *view, namespace string) bool {
	o, ok := v.Get(api.Namespace.Key("", namespace))
	return !ok || o.Meta().DeletionTimestamp != ""
}

// schedule times a Binding's credentials.
type schedule struct {
	delay, overlap time.Duration
	// A consumer with variables keeps its old logins for as long as it has stale pods.
	hasVariables, hasStalePods bool
}

func newSchedule(v *view, d *api.Dependency, pin api.PinnedOffer) schedule {
	class := cmp.Or(access.Find[api.ServiceClass](v, api.ServiceClassKind.Key("", d.Spec.Target.Class)), new(api.ServiceClass))
	s := schedule{overlap: access.FindOverlap(class)}
	if d.Annotations[api.AnnotationRotate] == api.RotateWithoutDelay {
		return s
	}

	// A provider that has yet to start reads the password then.
	offer := access.FindOffer(v, pin.Namespace, pin.Name)
	if !class.Spec.Binding.Passwords || offer == nil || offer.Spec.Backend.Workload == nil {
		return s
	}
	for _, o := range access.ListPods(v, pin.Namespace, *offer.Spec.Backend.Workload) {
		if pod, err := api.Decode[corev1.Pod](o); err == nil && granted(pod) {
			s.delay = activationDelay
		}
	}
	return s
}

// advance mints a credential for a new request, activates those that are due and
// retires those whose overlap has passed. It returns when more is due.
func (s schedule) advance(b *api.BindingSpec, request string, now time.Time) (due []time.Time) {
	if len(b.Credentials) == 0 || request != "" && request != b.Rotation {
		minted := api.Credential{Generation: 1, ActiveFrom: metav1.NewTime(now.Add(s.delay).Truncate(time.Second))}
		if n := len(b.Credentials); n > 0 {
			minted.Generation += b.Credentials[n-1].Generation
			minted.Salt = rand.Text() // a first credential is unique by its Binding's UID
			if strings.HasSuffix(request, api.RotateNow) {
				b.Credentials, minted.ActiveFrom.Time = nil, now.Truncate(time.Second)
			}
		}
		b.Credentials, b.Rotation = append(slices.Clone(b.Credentials), minted), request
	}
	all := b.Credentials
	wasActive := b.Active
	for i, c := range all {
		if now.Before(c.ActiveFrom.Time) {
			due = append(due, c.ActiveFrom.Time)
			continue
		}
		b.Active = max(b.Active, c.Generation)

		// The credential c has replaced all earlier credentials. Pods become stale only once
		// its activation is written.
		old := access.OldCredential{
			ReplacedAt: c.ActiveFrom.Time,
			Overlap:    s.overlap,
			MayBeInUse: s.hasVariables && (s.hasStalePods || b.Active != wasActive),
		}
		if !old.IsNeeded(now) {
			b.Credentials = all[i:]
		} else if end := old.FindOverlapEnd(); i > 0 && now.Before(end) {
			due = append(due, end)
		}
	}
	return due
}
