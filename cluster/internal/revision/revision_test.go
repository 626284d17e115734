package revision

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func template(image string) *corev1.PodTemplateSpec {
	return &corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: image}}}}
}

// TestHash: it depends on the template and the salt, and on nothing else.
func TestHash(t *testing.T) {
	one, err := Hash(template("a"), "")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		image, salt string
		same        bool
	}{{"a", "", true}, {"b", "", false}, {"a", "/1", false}} {
		two, err := Hash(template(c.image), c.salt)
		if err != nil || (one == two) != c.same {
			t.Errorf("%s and %s, %v", one, two, err)
		}
	}
}
