package lower

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

var rotatedAt = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func buildGeneratedSecret(t *testing.T, name string, annotations map[string]string, data map[string][]byte) object.Object {
	t.Helper()
	secret := &corev1.Secret{Data: data}
	secret.Namespace = "default"
	secret.Name = name
	secret.CreationTimestamp.Time = rotatedAt
	secret.Annotations = map[string]string{annotationTemplate: makePlaceholder("test")}
	maps.Copy(secret.Annotations, annotations)

	o, err := api.Encode(api.Secret, secret)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// TestRetirement runs the cases that cluster/controllers/internal/dependency runs for Writ's cluster.
func TestRetirement(t *testing.T) {
	var cases []struct {
		Name                         string
		OverlapSeconds               *int32
		SecondsSinceRotation         time.Duration
		HasOldPods, IsUrgent, IsKept bool
	}
	data, err := os.ReadFile("../../../cluster/access/testdata/retirement.json")
	if err := errors.Join(err, json.Unmarshal(data, &cases)); err != nil || len(cases) == 0 {
		t.Fatalf("read the cases: %v", err)
	}

	for _, c := range cases {
		var class api.ServiceClass
		class.Spec.Binding.OverlapSeconds = c.OverlapSeconds

		var dependency api.Dependency
		dependency.Annotations = map[string]string{api.AnnotationRotate: "a"}
		if c.IsUrgent {
			dependency.Annotations[api.AnnotationRotate] += api.RotateNow
		}
		annotations := map[string]string{}
		markOverlap(annotations, &dependency, &class)

		buildDocuments := func(user string) []render.Document {
			return []render.Document{
				{Object: buildGeneratedSecret(t, loginsPrefix+"db", nil, map[string][]byte{user: []byte("password")})},
				{Object: buildGeneratedSecret(t, bindingPrefix+"db", annotations, map[string][]byte{"username": []byte(user)})},
			}
		}

		// The first apply rotates, and the second apply may end the old credential.
		live := buildDocuments("first")
		for _, age := range []time.Duration{0, c.SecondsSinceRotation * time.Second} {
			overlap := Overlap{
				Live:        map[object.Key]object.Object{live[0].Object.Key(): live[0].Object, live[1].Object.Key(): live[1].Object},
				Now:         rotatedAt.Add(age),
				IsRolledOut: func(string) (bool, error) { return !c.HasOldPods, nil },
			}
			live = buildDocuments("second")
			if _, err := overlap.KeepOldLogins(live); err != nil {
				t.Fatal(err)
			}
		}

		if _, isKept := ReadData(live[0].Object)["first"]; isKept != c.IsKept {
			t.Errorf("%s: the old credential is kept: %t, want %t", c.Name, isKept, c.IsKept)
		}
	}
}

func TestRotationEndsExpiredLogin(t *testing.T) {
	buildSecret := func(name, retiring string, data map[string][]byte) object.Object {
		return buildGeneratedSecret(t, name, map[string]string{annotationRetiring: retiring}, data)
	}
	password := []byte("password")
	binding := buildSecret(bindingPrefix+"db", "", map[string][]byte{"username": []byte("second")})
	logins := buildSecret(loginsPrefix+"db", `{"first":"default/`+binding.Name()+`"}`, map[string][]byte{"first": password, "second": password})

	for age, want := range map[time.Duration]string{time.Minute: "[first second third]", 2 * api.DefaultOverlap: "[second third]"} {
		documents := []render.Document{
			{Object: buildSecret(logins.Name(), "", map[string][]byte{"third": password})},
			{Object: buildSecret(binding.Name(), "", map[string][]byte{"username": []byte("third")})},
		}
		overlap := Overlap{
			Live:        map[object.Key]object.Object{binding.Key(): binding, logins.Key(): logins},
			Now:         rotatedAt.Add(age),
			IsRolledOut: func(string) (bool, error) { return true, nil },
		}

		_, err := overlap.KeepOldLogins(documents)
		if got := fmt.Sprint(slices.Sorted(maps.Keys(ReadData(documents[0].Object)))); got != want || err != nil {
			t.Errorf("after %s: got %s and %v, want %s", age, got, err, want)
		}
	}
}
