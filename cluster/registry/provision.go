package registry

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/quota"
)

// An instance's whole closure is staged by the write that asks for it. So it is
// created completely or not at all, and a dry run shows it. Teardown waits for pods
// to end, and is the job of controllers/offer.

// provisioner writes the objects of instances. It has no rights, so it consents to
// nothing, and admission treats it like any user.
var provisioner = User{Name: "system:writ:provisioner", Manager: api.ManagerProvisioner}

// labelInstance lets a later instance of the same name and class find retained data.
const labelInstance, labelClass = "app.kubernetes.io/instance", "app.kubernetes.io/component"

const labelManagedBy = "app.kubernetes.io/managed-by"

// provisionAll stages the closures of changed ServiceInstances and Dependencies, and the
// closures that use a changed Blueprint or ServiceClass.
func (t *tx) provisionAll(outs []outcome, errs []error) {
	changedClass := -1
	isProvisioned := map[object.Key]bool{}
	for i, o := range outs {
		t.warnOfInstanceEdit(&outs[i])
		for _, k := range []*api.Kind{&api.BlueprintKind, &api.ServiceClassKind} {
			if written := t.asks(o, *k); !written.IsZero() {
				changedClass, errs[i] = i, t.authorizeBlueprint(*k, written)
			}
		}

		t.keptSizes = nil
		switch o.key {
		case api.ServiceInstanceKind.Key(o.key.Namespace, o.key.Name):
			errs[i] = t.provisionNamed(o)
			isProvisioned[o.key] = !t.asks(o, api.ServiceInstanceKind).IsZero()
		case api.DependencyKind.Key(o.key.Namespace, o.key.Name):
			errs[i] = t.provisionTarget(&outs[i], isProvisioned)
		case api.Namespace.Key("", o.key.Name):
			errs[i] = t.followOrigin(&outs[i])
		}
		outs[i].warnings = append(outs[i].warnings, t.keptSizes...)
	}

	if changedClass >= 0 && cmp.Or(errs...) == nil {
		errs[changedClass] = t.updateInstances(&outs[changedClass])
	}
}

// provisionNamed follows the write of a ServiceInstance. Any write retries an update that has
// failed. After a deletion, a shorthand may declare the instance again.
func (t *tx) provisionNamed(o outcome) (err error) {
	stored, exists := t.get(o.key)
	isOutdated := meta.IsStatusConditionTrue(access.ReadInstanceStatus(stored).Conditions, api.ConditionOutdated)

	switch declared := access.FindDeclaration(view{t}, o.key); {
	case declared == nil:
	case !t.asks(o, api.ServiceInstanceKind).IsZero():
		err = t.provisionClosure(declared)
	case isOutdated || !exists:
		_, err = t.updateInstance(declared)
	}
	return err
}

// provisionTarget follows the write of a Dependency. isProvisioned has the ServiceInstances
// that the transaction has provisioned for all their consumers.
func (t *tx) provisionTarget(o *outcome, isProvisioned map[object.Key]bool) error {
	if err := t.keepReplacedData(o.key); err != nil {
		return err
	}

	d := access.Find[api.Dependency](view{t}, o.key)
	isChanged := !t.asks(*o, api.DependencyKind).IsZero()
	switch {
	case d == nil:
		return nil
	case !d.Spec.Target.Provisions() && d.IsOutdated():
		return t.editInstanceStatus(o.key, clearOutdated)
	case !d.Spec.Target.Provisions(), !isChanged && !d.IsOutdated():
		return nil
	}

	if p := access.CheckOverruled(view{t}, d); p != nil {
		o.warnings = append(o.warnings, p.String())
	}

	declared, _ := access.ResolveDeclaration(view{t}, d) // tx.dependency reports the problems
	switch {
	case declared == nil || isProvisioned[declared.Key()]:
		return nil
	case isChanged && declared.Source() == o.key:
		return t.provisionClosure(declared)
	case isChanged && !t.overrulesDeletion(declared):
		return t.joinInstance(o.key, declared)
	}
	_, err := t.updateInstance(declared)
	return err
}

// joinInstance gives a Dependency the status of an instance that another object declares. The
// instance itself stays as it is.
func (t *tx) joinInstance(dependency object.Key, d *access.Declaration) error {
	source, _ := t.get(d.Source())
	return t.editInstanceStatus(dependency, func(s *api.ServiceInstanceStatus) {
		clearOutdated(s)
		s.Provisioned = access.ReadInstanceStatus(source).Provisioned
	})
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
	isUsed := len(access.ListConsumers(view{t}, access.InstanceKey(was))) > 0
	offer := access.FindOffer(view{t}, was.Namespace, name)
	if isUsed || offer == nil || offer.Status.Instance == nil {
		return nil
	}

	if _, isNamed := t.get(access.InstanceKey(was)); isNamed {
		retain := func(s *api.ServiceInstanceStatus) { s.Provisioned = access.RetainClaims(s.Provisioned) }
		if err := t.editInstanceStatus(access.InstanceKey(was), retain); err != nil {
			return err
		}
	}

	status := offer.DeepCopy().Status
	status.Instance.DeleteData = false
	stored, _ := t.get(api.OfferKind.Key(was.Namespace, name))
	return t.stageStatus(stored, status)
}

// overrulesDeletion reports whether keepReplacedData has retained the claims of an instance against
// its deletionPolicy. That ends when the instance gets a consumer again.
func (t *tx) overrulesDeletion(d *access.Declaration) bool {
	offer := access.FindOffer(view{t}, d.Namespace, d.Name)
	return d.DeletesData() && offer != nil && offer.Status.Instance != nil && !offer.Status.Instance.DeleteData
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

func (t *tx) provisionClosure(d *access.Declaration) error {
	kind, _ := api.Lookup(api.Group, d.Source().Kind)
	reject := func(problems []api.Problem) error { return invalid(kind, d.Source().Name, problems) }

	namespace, _ := t.get(api.Namespace.Key("", d.Namespace))
	seed := t.ensureSeed()
	provisions, problems := access.ExpandDeclaration(view{t}, d, func(instance, label string) string {
		return access.DeriveSecret(seed, "generate", cmp.Or(namespace.Meta().Annotations[api.AnnotationOrigin], namespace.Meta().UID), instance, label)
	})
	if len(problems) > 0 {
		return reject(problems)
	}

	defer func(writer User) { t.u = writer }(t.u)
	t.u = provisioner
	var made []outcome
	for _, p := range provisions {
		more, err := t.provisionInstance(p)
		if err != nil {
			return reject(problem(api.CodeClosure, d.Path(), "provision %s/%s: %v", d.Namespace, p.Declaration.Name, err))
		}
		made = append(made, more...)
	}

	if err := t.recordConsent(made); err != nil {
		return err
	}
	for _, o := range made {
		if err := t.dependency(o); err != nil {
			return reject(problem(api.CodeClosure, d.Path(), "provision %s: %v", o.key, err))
		}
	}
	if err := t.checkClosureQuota(d.Namespace); err != nil {
		return reject(problem(api.CodeClosureQuota, d.Path(), "%v", err))
	}

	return t.publishInstanceStatus(d, func(s *api.ServiceInstanceStatus) {
		clearOutdated(s)
		s.Provisioned = access.ListProvisioned(provisions)
	})
}

// buildChain lists the workloads that led to an instance. A named instance starts a chain itself.
func (t *tx) buildChain(d *access.Declaration) []string {
	if consumers := access.ListConsumers(view{t}, d.Key()); d.Tenancy != api.InstanceNamed && len(consumers) > 0 {
		return access.BuildChain(view{t}, consumers[0])
	}
	return []string{d.Namespace + "/" + api.ServiceInstanceKind.Kind + "/" + d.Name}
}

func (t *tx) provisionInstance(p access.Provision) (made []outcome, err error) {
	d := p.Declaration
	source, _ := t.get(d.Source())
	key := api.OfferKind.Key(d.Namespace, d.Name)
	instance := api.Instance{Tenancy: d.Tenancy, DependencyUID: source.Meta().UID, Chain: t.buildChain(d), DeleteData: d.DeletesData()}

	var status api.OfferStatus
	var earlier []api.ProvisionedObject
	if offer := access.FindOffer(view{t}, key.Namespace, key.Name); offer != nil && offer.Status.Instance != nil {
		status = offer.Status
		earlier = status.Instance.Objects
		if instance.Tenancy != api.InstanceDedicated {
			instance.Chain = status.Instance.Chain
		}
	}

	for _, o := range p.Objects {
		out, err := t.applyProvisioned(o, key, d.Spec.Class)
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
