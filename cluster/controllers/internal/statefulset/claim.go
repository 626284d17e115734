package statefulset

import (
	"context"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

// claimSet manages the claims of one StatefulSet. It never deletes one: the
// retention policy becomes owner references, for the garbage collector.
type claimSet struct {
	input
	owner metav1.OwnerReference
	// live holds all claims of the namespace by name.
	live map[string]*corev1.PersistentVolumeClaim
}

func (r *reconciler) loadClaims(ctx context.Context, o object.Object, in input) (claimSet, error) {
	s := claimSet{in, controller.ControllerReference(api.StatefulSet, o), map[string]*corev1.PersistentVolumeClaim{}}
	claims, err := controller.List[corev1.PersistentVolumeClaim](ctx, r.Client, api.PersistentVolumeClaim, o.Namespace())
	for _, c := range claims {
		s.live[c.Name] = c
	}
	return s, err
}

func claimName(template, pod string) string { return template + "-" + pod }

// addClaimVolumes adds a volume for each template, replacing one of its name.
func addClaimVolumes(p *corev1.Pod, templates []corev1.PersistentVolumeClaim) {
	for _, t := range templates {
		p.Spec.Volumes = slices.DeleteFunc(p.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == t.Name })
		p.Spec.Volumes = append(p.Spec.Volumes, corev1.Volume{Name: t.Name,
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claimName(t.Name, p.Name)}})
	}
}

// isPolicyOwner reports whether ref names the set or pod n, whatever its UID.
func (s claimSet) isPolicyOwner(ref metav1.OwnerReference, n int) bool {
	return ref.Kind == api.StatefulSet.Kind && ref.Name == s.set.Name || ref.Kind == api.Pod.Kind && ref.Name == podName(s.set.Name, n)
}

// hasDoomedClaim reports whether a claim of a new pod is being deleted or awaits
// garbage collection. What the pod wrote to it would be lost.
func (s claimSet) hasDoomedClaim(pod creation) bool {
	isStale := func(ref metav1.OwnerReference) bool { return s.isPolicyOwner(ref, pod.number) && ref.UID != s.set.UID }
	return slices.ContainsFunc(s.set.Spec.VolumeClaimTemplates, func(t corev1.PersistentVolumeClaim) bool {
		c := s.live[claimName(t.Name, podName(s.set.Name, pod.number))]
		return c != nil && (c.DeletionTimestamp != nil || len(c.OwnerReferences) == 1 && isStale(c.OwnerReferences[0]))
	})
}

func (s claimSet) deletesWithSet() bool {
	policy := s.set.Spec.PersistentVolumeClaimRetentionPolicy
	return policy != nil && policy.WhenDeleted == appsv1.DeletePersistentVolumeClaimRetentionPolicyType
}

// setOwner applies the retention policy to a claim of pod n.
func (s claimSet) setOwner(c *corev1.PersistentVolumeClaim, n int) {
	c.OwnerReferences = slices.DeleteFunc(c.OwnerReferences, func(ref metav1.OwnerReference) bool { return s.isPolicyOwner(ref, n) })
	first, end := numbers(s.set)
	switch policy := s.set.Spec.PersistentVolumeClaimRetentionPolicy; {
	case policy == nil || metav1.GetControllerOf(c) != nil:
	case (n < first || n >= end) && policy.WhenScaled == appsv1.DeletePersistentVolumeClaimRetentionPolicyType:
		c.OwnerReferences = append(c.OwnerReferences, controller.ControllerReference(api.Pod, s.pods[n].object))
	case s.deletesWithSet():
		c.OwnerReferences = append(c.OwnerReferences, s.owner)
	}
}

// computeClaims returns, by name, the claims as they should be for the existing
// pods and those in create.
func (s claimSet) computeClaims(create []creation) map[string]*corev1.PersistentVolumeClaim {
	want := map[string]*corev1.PersistentVolumeClaim{}
	for name, c := range s.live {
		// A change to Retain also protects the claims of pods that are gone.
		if !s.deletesWithSet() && metav1.IsControlledBy(c, s.set) {
			c = c.DeepCopy()
			c.OwnerReferences = slices.DeleteFunc(c.OwnerReferences, func(ref metav1.OwnerReference) bool { return ref.UID == s.set.UID })
			want[name] = c
		}
	}
	add := func(n int, mayCreate bool) {
		for _, t := range s.set.Spec.VolumeClaimTemplates {
			name := claimName(t.Name, podName(s.set.Name, n))
			c := s.live[name].DeepCopy()
			if c == nil && mayCreate {
				c = &corev1.PersistentVolumeClaim{Spec: t.Spec,
					Name: name, Namespace: s.set.Namespace, Annotations: t.Annotations, Finalizers: t.Finalizers,
					Labels: labels.Merge(t.Labels, s.set.Spec.Selector.MatchLabels)}
			}
			if c != nil {
				s.setOwner(c, n)
				want[name] = c
			}
		}
	}
	for n, p := range s.pods {
		add(n, p.Status.Phase == corev1.PodPending && p.DeletionTimestamp == nil)
	}
	for _, c := range create {
		add(c.number, true)
	}
	return want
}

// operations returns the claim writes that accompany the creation of pods.
func (s claimSet) operations(create []creation) ([]api.Operation, error) {
	var ops []api.Operation
	for name, c := range s.computeClaims(create) {
		write := controller.UpdateOperation
		if live := s.live[name]; live == nil {
			write = controller.CreateOperation
		} else if equality.Semantic.DeepEqual(live.OwnerReferences, c.OwnerReferences) {
			continue
		}
		op, err := write(api.PersistentVolumeClaim, c)
		if err != nil {
			return nil, err
		}
		ops = append(ops, op)
	}
	return ops, nil
}

// mapRemoval names the StatefulSets that may have waited for a removed object.
func (r *reconciler) mapRemoval(ctx context.Context, c controller.Change) []object.Key {
	if !c.New.IsZero() {
		return nil
	}
	list, err := r.Client.List(ctx, api.StatefulSet, api.ListOptions{Namespace: c.Old.Namespace()})
	if err != nil {
		r.Logger.Warn("list StatefulSets for a removed claim", "error", err)
		return nil
	}
	var keys []object.Key
	for _, o := range list.Items {
		keys = append(keys, o.Key())
	}
	return keys
}
