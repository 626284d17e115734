//go:build clientset

package binding

import (
	"math/rand/v2"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	upstream "k8s.io/component-helpers/storage/volume"
)

// pick returns usual three times out of four.
func pick[T any](r *rand.Rand, usual T, others ...T) T {
	if r.IntN(4) > 0 {
		return usual
	}
	return others[r.IntN(len(others))]
}

func generateVolume(r *rand.Rand) *corev1.PersistentVolume {
	type modes = []corev1.PersistentVolumeAccessMode
	const class = corev1.BetaStorageClassAnnotation

	v := &corev1.PersistentVolume{}
	v.Labels = pick(r, nil, map[string]string{"disk": "ssd"})
	v.Annotations = pick(r, nil, map[string]string{class: "a"}, map[string]string{class: ""})
	v.DeletionTimestamp = pick(r, nil, &metav1.Time{})
	v.Status.Phase = pick(r, corev1.VolumeAvailable, corev1.VolumeReleased)
	v.Spec = corev1.PersistentVolumeSpec{
		Capacity:                  corev1.ResourceList{corev1.ResourceStorage: *resource.NewQuantity(r.Int64N(4), resource.BinarySI)},
		AccessModes:               pick(r, modes{corev1.ReadWriteOnce}, modes{corev1.ReadOnlyMany, corev1.ReadWriteOnce}),
		StorageClassName:          pick(r, "a", "b", ""),
		VolumeMode:                pick(r, nil, new(corev1.PersistentVolumeBlock), new(corev1.PersistentVolumeFilesystem)),
		VolumeAttributesClassName: pick(r, nil, new(""), new("gold")),
		ClaimRef: pick(r, nil, []*corev1.ObjectReference{
			{Name: "data"}, {Name: "data", UID: "1"}, {Name: "data", UID: "2"}, {Name: "data", Namespace: "other"}, {Name: "other"},
		}...),
	}
	return v
}

func TestMatchAgreesWithKubernetes(t *testing.T) {
	const rounds = 5000
	r := rand.New(rand.NewPCG(1, 2))
	matches := 0
	for range rounds {
		model := generateVolume(r)
		c := &corev1.PersistentVolumeClaim{
			Name: "data", UID: "1", Annotations: model.Annotations,
			Spec: corev1.PersistentVolumeClaimSpec{
				Resources:                 corev1.VolumeResourceRequirements{Requests: model.Spec.Capacity},
				AccessModes:               model.Spec.AccessModes,
				StorageClassName:          pick(r, &model.Spec.StorageClassName, nil),
				VolumeMode:                model.Spec.VolumeMode,
				VolumeAttributesClassName: model.Spec.VolumeAttributesClassName,
				Selector:                  pick(r, nil, &metav1.LabelSelector{MatchLabels: model.Labels}),
			},
		}

		// Upstream leaves access modes to its caller, and Find handles reserved volumes first.
		var ours, theirs []*corev1.PersistentVolume
		for range 20 {
			v := generateVolume(r)
			if isReservedFor(v, c) != upstream.IsVolumeBoundToClaim(v, c) {
				t.Fatalf("isReservedFor disagrees on %v", v.Spec.ClaimRef)
			}
			if isReservedFor(v, c) {
				continue
			}

			ours = append(ours, v)
			if upstream.CheckAccessModes(c, v) {
				theirs = append(theirs, v)
			}
		}

		got, err := findSmallestMatch(c, ours)
		want, wantErr := upstream.FindMatchingVolume(c, theirs, nil, nil, false, false)
		if got != want || (err == nil) != (wantErr == nil) {
			t.Fatalf("claim %v:\ngot %v, %v\nwant %v, %v", c, got, err, want, wantErr)
		}
		if got != nil {
			matches++
		}
	}

	if matches < rounds/5 || matches > rounds*4/5 {
		t.Errorf("%d of %d claims matched: the inputs are too uniform", matches, rounds)
	}
}
