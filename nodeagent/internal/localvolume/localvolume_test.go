package localvolume

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/cluster/volume"
)

var volumeKey = api.PersistentVolume.Key("", "v")

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// setUp binds the claim default/c to the volume v on node n1. It returns the
// system's client and a constructor of managers that share one directory.
func setUp(t *testing.T, policy corev1.PersistentVolumeReclaimPolicy) (api.Client, func(node string) *Manager) {
	s := store.New(store.Options{})
	r := must(registry.New(registry.Options{Store: s, Proposer: store.Local(s)}))
	system := r.As(registry.System)
	if err := system.Bootstrap(t.Context()); err != nil {
		t.Fatal(err)
	}
	modes, size := []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}, corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}
	claim := must(system.Create(t.Context(), must(api.Encode(api.PersistentVolumeClaim, &corev1.PersistentVolumeClaim{
		Namespace: "default", Name: "c",
		Spec: corev1.PersistentVolumeClaimSpec{AccessModes: modes, Resources: corev1.VolumeResourceRequirements{Requests: size}, VolumeName: "v"},
	}))))
	must(system.Create(t.Context(), must(api.Encode(api.PersistentVolume, &corev1.PersistentVolume{
		Name: "v",
		Spec: corev1.PersistentVolumeSpec{
			AccessModes: modes, Capacity: size, NodeAffinity: volume.NodeAffinity("n1"), PersistentVolumeReclaimPolicy: policy,
			PersistentVolumeSource: corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{Path: volume.PathPrefix + "v"}},
			ClaimRef:               &corev1.ObjectReference{Namespace: "default", Name: "c", UID: types.UID(claim.Meta().UID)},
		},
	}))))
	dir := filepath.Join(t.TempDir(), "volumes")
	return system, func(node string) *Manager {
		return New(r.As(registry.User{Name: "system:node:" + node}), node, dir, nil)
	}
}

func editVolume(ctx context.Context, c api.Client, edit func(*corev1.PersistentVolume)) object.Object {
	v := must(controller.Get[corev1.PersistentVolume](ctx, c, volumeKey)).DeepCopy()
	edit(v)
	return must(api.Encode(api.PersistentVolume, v))
}

func TestClaimDir(t *testing.T) {
	_, manager := setUp(t, "Delete")
	dir := must(manager("n1").ClaimDir(t.Context(), "default", "c"))
	for path, want := range map[string]fs.FileMode{dir: 0o777, filepath.Dir(dir): 0o700} {
		if got := must(os.Stat(path)).Mode().Perm(); got != want {
			t.Errorf("%s has mode %v, want %v", path, got, want)
		}
	}
	if err := os.RemoveAll(filepath.Dir(dir)); err != nil {
		t.Fatal(err)
	}
	for node, want := range map[string]string{"n1": "data is missing", "n2": `is on node "n1"`} {
		if _, err := manager(node).ClaimDir(t.Context(), "default", "c"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", node, err, want)
		}
	}
}

func TestReclaim(t *testing.T) {
	for _, c := range []struct {
		policy        corev1.PersistentVolumeReclaimPolicy
		phase         corev1.PersistentVolumePhase
		node          string
		absent, keeps bool
	}{
		{"Delete", "Released", "n1", false, false},
		{"Retain", "Released", "n1", false, true},
		{"Delete", "Bound", "n1", false, true},
		{"Delete", "Released", "n2", false, true},
		{"Delete", "Released", "n1", true, true},
	} {
		ctx := t.Context()
		system, manager := setUp(t, c.policy)
		dir := must(manager("n1").ClaimDir(ctx, "default", "c"))
		must(system.UpdateStatus(ctx, editVolume(ctx, system, func(v *corev1.PersistentVolume) { v.Status.Phase = c.phase })))
		if c.absent {
			if err := system.Delete(ctx, volumeKey, ""); err != nil {
				t.Fatal(err)
			}
			must(system.Update(ctx, editVolume(ctx, system, func(v *corev1.PersistentVolume) { v.Finalizers = nil })))
		}
		must(manager(c.node).reconcile(ctx, volumeKey))
		if left := must(os.ReadDir(filepath.Dir(dir))); len(left) > 0 != c.keeps {
			t.Errorf("%+v: left %v", c, left)
		}
	}
}

func TestNodeWritesOnlyStateOfOwnVolume(t *testing.T) {
	system, manager := setUp(t, "Retain")
	for node, edit := range map[string]func(*corev1.PersistentVolume){
		"n1": func(v *corev1.PersistentVolume) { v.Spec.ClaimRef = nil },
		"n2": func(v *corev1.PersistentVolume) {
			v.Annotations = map[string]string{volume.StateAnnotation: volume.StateDeleted}
		},
	} {
		if _, err := manager(node).env.Client.Update(t.Context(), editVolume(t.Context(), system, edit)); !apierrors.IsForbidden(err) {
			t.Errorf("%s: got %v, want Forbidden", node, err)
		}
	}
}
