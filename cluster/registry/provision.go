package registry

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/quota"
)

// A Dependency's whole closure is staged by the write that asks for it. So it is
// created completely or not at all, and a dry run shows it. Teardown waits for pods
// to end, and is the job of controllers/offer.

// provisioner writes the objects of instances. It has no rights, so it consents to
// nothing, and admission treats it like any user.
var provisioner = User{Name: "system:writ:provisioner", Manager: api.ManagerProvisioner}

// labelInstance lets a later instance of the same name and class find retained data.
const labelInstance, labelClass = "app.kubernetes.io/instance", "app.kubernetes.io/component"

const labelManagedBy = "app.kubernetes.io/managed-by"

// provisionAll stages the closures of changed Dependencies, and those that use a
// changed Blueprint or ServiceClass. Any write of an outdated Dependency retries its update.
func (t *tx) provisionAll(outs []outcome, errs []error) {
	changedClass := -1
	for i, o := range outs {
		t.warnOfInstanceEdit(&outs[i])
		for _, k := range []*api.Kind{&api.BlueprintKind, &api.ServiceClassKind} {
			if written := t.asks(o, *k); !written.IsZero() {
				changedClass, errs[i] = i, t.authorizeBlueprint(*k, written)
			}
		}
		if o.key.Kind != api.DependencyKind.Kind || o.key.Group != api.Group {
			continue
		}
		if err := t.keepReplacedData(o.key); err != nil {
			errs[i] = err
			continue
		}
		switch d := access.Find[api.Dependency](view{t}, o.key); {
		case d == nil:
		case !d.Spec.Target.Provisions() && d.IsOutdated():
			stored, _ := t.get(o.key)
			errs[i] = t.stageStatus(stored, clearOutdated(d.Status))
		case !d.Spec.Target.Provisions():
		case !t.asks(o, api.DependencyKind).IsZero():
			t.keptSizes = nil
			errs[i] = t.provisionClosure(d)
			outs[i].warnings = append(outs[i].warnings, t.keptSizes...)
		case d.IsOutdated():
			_, errs[i] = t.updateInstance(d)
		}
	}
	if changedClass >= 0 && cmp.Or(errs...) == nil {
		errs[changedClass] = t.updateInstances(&outs[changedClass])
	}
}

// warnOfInstanceEdit tells a user who changes the spec or data of a provisioned object that
// no plan shows the change. Claims are left out, because a grown size is kept.
func (t *tx) warnOfInstanceEdit(o *outcome) {
	s := t.staged[o.key]
	isUpdate := s != nil && !s.live.IsZero() && !s.next.IsZero()
	if !isUpdate || t.u.Name == System.Name || api.PersistentVolumeClaim.Is(s.live) {
		return
	}

	marks := s.live.Meta().Labels
	if marks[labelManagedBy] != provisioner.Manager {
		return
	}
	if isSameSpec(s.live, s.next) && slices.Equal(s.live.MemberJSON("data"), s.next.MemberJSON("data")) {
		return
	}
	o.warnings = append(o.warnings, fmt.Sprintf(
		"%s belongs to the provisioned instance %s; no plan shows this edit, and a change of its params, class or Blueprint may undo it", o.key, marks[labelInstance]))
}

// keepReplacedData retains the claims of an instance whose last consumer moves to
// another provider.
func (t *tx) keepReplacedData(dependency object.Key) error {
	was := access.Find[api.Dependency](t.snap, dependency)
	next := access.Find[api.Dependency](view{t}, dependency)
	if !access.KeepsOldData(was, next) {
		return nil
	}

	name := was.TargetService().Name
	isUsed := slices.ContainsFunc(access.ListDependencies(view{t}, was.Namespace), func(d *api.Dependency) bool {
		return d.Spec.Target.Provisions() && d.TargetService().Name == name
	})
	offer := access.FindOffer(view{t}, was.Namespace, name)
	if isUsed || offer == nil || offer.Status.Instance == nil {
		return nil
	}

	status := offer.DeepCopy().Status
	status.Instance.DeleteData = false
	stored, _ := t.get(api.OfferKind.Key(was.Namespace, name))
	return t.stageStatus(stored, status)
}

// listProvisionedWorkloads returns the workloads that the transaction writes although
// no operation names them, if the user may read them.
func (t *tx) listProvisionedWorkloads(outs []outcome) (workloads []object.Object) {
	named := make(map[object.Key]bool, len(outs))
	for _, o := range outs {
		named[o.key] = true
	}
	for _, key := range t.order {
		s := t.staged[key]
		if named[key] || s.next.IsZero() || !api.Deployment.Is(s.next) && !api.StatefulSet.Is(s.next) || s.next.Meta().DeletionTimestamp != "" {
			continue
		}
		kind, _ := api.Lookup(key.Group, key.Kind)
		isChanged := s.live.IsZero() || !slices.Equal(bare(s.live), bare(s.next))
		if isChanged && (t.u.isAdmin() || t.may("list", kind, key.Namespace, "")) {
			workloads = append(workloads, s.next)
		}
	}
	return workloads
}

func clearOutdated(status api.DependencyStatus) api.DependencyStatus {
	status.Conditions = slices.DeleteFunc(slices.Clone(status.Conditions), func(c metav1.Condition) bool { return c.Type == api.ConditionOutdated })
	return status
}

func (t *tx) provisionClosure(d *api.Dependency) error {
	namespace, _ := t.get(api.Namespace.Key("", d.Namespace))
	seed := t.ensureSeed()
	provisions, problems := access.ExpandClosure(view{t}, d, func(instance, label string) string {
		return access.DeriveSecret(seed, "generate", cmp.Or(namespace.Meta().Annotations[api.AnnotationOrigin], namespace.Meta().UID), instance, label)
	})
	if len(problems) > 0 {
		return invalid(api.DependencyKind, d.Name, problems)
	}
	defer func(writer User) { t.u = writer }(t.u)
	t.u = provisioner
	var made []outcome
	status := clearOutdated(d.Status)
	status.Provisioned = nil
	for _, p := range provisions {
		more, err := t.provisionInstance(p)
		if err != nil {
			return invalid(api.DependencyKind, d.Name, problem(api.CodeClosure, ".spec.target", "provision %s/%s: %v", d.Namespace, p.Dependency.TargetService().Name, err))
		}
		made = append(made, more...)
		for _, o := range p.Objects {
			retained := api.PersistentVolumeClaim.Is(o) && p.Dependency.Spec.DeletionPolicy != "delete"
			status.Provisioned = append(status.Provisioned, api.ProvisionedObject{Group: o.Group(), Kind: o.Kind(), Name: o.Name(), Retained: retained})
		}
	}
	if err := t.recordConsent(made); err != nil {
		return err
	}
	for _, o := range made {
		if err := t.dependency(o); err != nil {
			return invalid(api.DependencyKind, d.Name, problem(api.CodeClosure, ".spec.target", "provision %s: %v", o.key, err))
		}
	}
	if err := t.checkClosureQuota(d.Namespace); err != nil {
		return invalid(api.DependencyKind, d.Name, problem(api.CodeClosureQuota, ".spec.target", "%v", err))
	}
	stored, _ := t.get(api.DependencyKind.Key(d.Namespace, d.Name))
	return t.stageStatus(stored, status)
}

func (t *tx) provisionInstance(p access.Provision) (made []outcome, err error) {
	d := access.Find[api.Dependency](view{t}, api.DependencyKind.Key(p.Dependency.Namespace, p.Dependency.Name))
	key := api.OfferKind.Key(d.Namespace, d.TargetService().Name)
	instance := api.Instance{Tenancy: d.Spec.Target.Instance, DependencyUID: string(d.UID), Chain: access.BuildChain(view{t}, d), DeleteData: d.Spec.DeletionPolicy == "delete"}
	var status api.OfferStatus
	var earlier []api.ProvisionedObject
	if offer := access.FindOffer(view{t}, key.Namespace, key.Name); offer != nil && offer.Status.Instance != nil {
		if status, earlier = offer.Status, offer.Status.Instance.Objects; instance.Tenancy == api.InstanceShared {
			instance.Chain = status.Instance.Chain
		}
	}
	for _, o := range p.Objects {
		out, err := t.applyProvisioned(o, key, d.Spec.Target.Class)
		if err != nil {
			return nil, err
		}
		if made = append(made, out); out.key != key {
			instance.Objects = append(instance.Objects, api.ProvisionedObject{Group: o.Group(), Kind: o.Kind(), Name: o.Name(), UID: out.object.Meta().UID})
		}
	}
	// What the Blueprint no longer has is deleted, except data, which waits for teardown.
	for _, old := range earlier {
		switch {
		case slices.Contains(instance.Objects, old):
		case old.Kind == api.PersistentVolumeClaim.Kind:
			instance.Objects = slices.Insert(instance.Objects, 0, old)
		default:
			if _, err := t.delete(old.Key(key.Namespace), DeleteOptions{UID: old.UID}); err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
				return nil, err
			}
		}
	}
	status.Instance = &instance
	offer, _ := t.get(key)
	return made, t.stageStatus(offer, status)
}

// applyProvisioned writes an object of an instance, unless its name is taken.
func (t *tx) applyProvisioned(o object.Object, offer object.Key, class string) (outcome, error) {
	marks := labels.Set{labelInstance: offer.Name, labelClass: class, labelManagedBy: provisioner.Manager}
	if live, exists := t.get(o.Key()); exists && !marks.AsSelector().Matches(labels.Set(live.Meta().Labels)) {
		return outcome{}, fmt.Errorf("%s exists and is not part of this instance; delete it, or use another name or key", o.Key())
	} else if exists && live.Meta().DeletionTimestamp != "" {
		return outcome{}, fmt.Errorf("%s is still being deleted; %s", o.Key(), api.HintBeingDeleted)
	}
	tree := o.Tree()
	t.keepGrownSize(o, tree)
	if err := t.resizeClaimTemplates(o, tree); err != nil {
		return outcome{}, err
	}
	for name, value := range marks {
		child(metadata(tree), "labels")[name] = value
	}
	if o.Key() == offer {
		child(tree, "spec")["class"] = class
	}
	o, err := object.FromTree(tree)
	if err != nil {
		return outcome{}, err
	}
	return t.applyOperation(api.Operation{Action: api.ActionApply, Object: o, FieldManager: provisioner.Manager, Force: true})
}

// checkClosureQuota charges the new objects of a namespace, and the pods that its new
// workloads will have, to a copy of each quota.
func (t *tx) checkClosureQuota(namespace string) error {
	ranges, err := t.listLimitRanges(namespace)
	if err != nil {
		return err
	}
	for o := range t.each("", api.ResourceQuota.Kind, namespace) {
		q, err := api.Decode[corev1.ResourceQuota](o)
		if err != nil {
			return err
		}
		account := t.count(q)
		for _, key := range t.order {
			s := t.staged[key]
			k, served := t.lookup(key.Group, key.Kind)
			if !served || key.Namespace != namespace || !s.live.IsZero() || s.next.IsZero() {
				continue
			}
			err := account.Charge(nil, quota.Take(q, k, s.next))
			if template, _ := api.PodTemplate(s.next); template != nil && !api.Pod.Is(s.next) {
				spec := template.Spec.DeepCopy()
				quota.Complete(spec, ranges)
				err = cmp.Or(err, account.Charge(nil, quota.TakePods(q, spec, quota.CountPods(s.next))))
			}
			if err != nil {
				return fmt.Errorf("%s: %w", key, err)
			}
		}
	}
	return nil
}
