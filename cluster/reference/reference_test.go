package reference

import (
	"encoding/json"
	"maps"
	"reflect"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// The API server authorizes nodes with the typed api.ListPodReferences, which saves
// decoding. It must agree with the table on a pod that sets every field.
func TestTableAgreesWithTypedPodReferences(t *testing.T) {
	pod := corev1.Pod{}
	fill(reflect.ValueOf(&pod.Spec).Elem(), "")

	// A volume has one source.
	sources := reflect.ValueOf(pod.Spec.Volumes[0].VolumeSource)
	pod.Spec.Volumes = make([]corev1.Volume, sources.NumField())
	for i := range pod.Spec.Volumes {
		reflect.ValueOf(&pod.Spec.Volumes[i].VolumeSource).Elem().Field(i).Set(sources.Field(i))
	}
	data, err := json.Marshal(pod)
	if err != nil {
		t.Fatal(err)
	}

	got := map[api.PodReference]bool{}
	for _, r := range List(object.Known(data, "v1", api.Pod.Key("shop", "web")), Pod) {
		got[api.PodReference{Key: r.Target, Optional: r.Optional, Environment: r.Is(Environment)}] = true
	}
	want := map[api.PodReference]bool{}
	for _, r := range api.ListPodReferences("shop", &pod.Spec) {
		want[r] = true
	}
	if len(want) == 0 || !maps.Equal(got, want) {
		t.Errorf("the table has\n%v\nbut the typed function has\n%v", got, want)
	}
}

// fill sets every string to its own path.
func fill(v reflect.Value, at string) {
	if !v.CanSet() || v.Type() == reflect.TypeFor[metav1.ObjectMeta]() {
		return
	}
	switch v.Kind() {
	case reflect.String:
		v.SetString(at)
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), at)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), at)
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), at+"."+v.Type().Field(i).Name)
		}
	}
}
