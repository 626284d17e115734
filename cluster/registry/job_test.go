package registry_test

import (
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/cluster/api"
)

func TestJobSelectsItsOwnPods(t *testing.T) {
	w := newWorld(t, nil)
	const job = `{"apiVersion":"batch/v1","kind":"Job","metadata":{"name":"once","namespace":"default"},"spec":{%s"template":{"metadata":{"labels":{"app":"x"%s}},
		"spec":{"restartPolicy":"Never","containers":[{"name":"a","image":%q}]}}}}`
	made, err := w.As(user).Create(t.Context(), doc(t, job, "", "", image))
	if err != nil {
		t.Fatal(err)
	}
	j, err := api.Decode[batchv1.Job](made)
	if err != nil {
		t.Fatal(err)
	}
	uid := string(j.UID)
	if diff := cmp.Diff(&metav1.LabelSelector{MatchLabels: map[string]string{"batch.kubernetes.io/controller-uid": uid}}, j.Spec.Selector); diff != "" {
		t.Errorf("selector (-want +got):\n%s", diff)
	}
	want := api.JobLabels("once", uid)
	want["app"] = "x"
	if diff := cmp.Diff(want, j.Spec.Template.Labels); diff != "" {
		t.Errorf("labels (-want +got):\n%s", diff)
	}
	for _, c := range []struct{ spec, labels, want string }{
		{`"selector":{"matchLabels":{"app":"x"}},`, "", "spec.selector: remove it: the Job selector is generated"},
		{`"manualSelector":true,"selector":{"matchLabels":{"app":"x"}},`, "", "spec.manualSelector: not supported"},
		{"", `,"job-name":"other"`, "the label is once on this Job's pods"},
	} {
		_, err := w.As(user).Create(t.Context(), doc(t, job, c.spec, c.labels, image))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s%s: %v, want %q", c.spec, c.labels, err, c.want)
		}
	}
}
