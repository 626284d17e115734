package guest

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
)

func newTestTask(t *testing.T) Task {
	workload, err := api.Encode(api.StatefulSet, &appsv1.StatefulSet{
		Namespace: "shop", Name: "web",
		Spec: appsv1.StatefulSetSpec{
			Selector:             &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}},
			VolumeClaimTemplates: []corev1.PersistentVolumeClaim{{Name: "data"}},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": "web", "mesh": "on"}},
				Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "worker"}, {Name: "web", Args: []string{"serve"}}}},
			},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return Task{Workload: workload, Container: "web", Command: []string{"sleep"}}
}

func TestTaskRunsOneContainerWithTheFirstClaims(t *testing.T) {
	template, err := buildTaskTemplate(newTestTask(t), neighbours{})
	if err != nil {
		t.Fatal(err)
	}

	if diff := cmp.Diff([]corev1.Container{{Name: "web", Command: []string{"sleep"}}}, template.Spec.Containers); diff != "" {
		t.Error(diff)
	}
	if got := template.Spec.Volumes[0].PersistentVolumeClaim.ClaimName; got != "data-web-0" {
		t.Errorf("got the claim %s, want data-web-0", got)
	}
}

func TestTaskKeepsAccessWithoutTraffic(t *testing.T) {
	service := &corev1.Service{Name: "web", Spec: corev1.ServiceSpec{Selector: map[string]string{"app": "web"}}}
	n := neighbours{policyKeys: map[string]bool{}, services: []*corev1.Service{service}}
	check := func(wantLabels map[string]string, wantGates int) {
		t.Helper()
		template, err := buildTaskTemplate(newTestTask(t), n)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(wantLabels, template.Labels) + cmp.Diff(wantGates, len(template.Spec.ReadinessGates)); diff != "" {
			t.Error(diff)
		}
	}

	check(map[string]string{"mesh": "on"}, 0)

	// A policy admits the workload by the label that the Service selects.
	peer := networkingv1.NetworkPolicyPeer{PodSelector: &metav1.LabelSelector{MatchLabels: service.Spec.Selector}}
	n.addPolicyKeys(&networkingv1.NetworkPolicy{Spec: networkingv1.NetworkPolicySpec{Ingress: []networkingv1.NetworkPolicyIngressRule{{From: []networkingv1.NetworkPolicyPeer{peer}}}}})
	check(map[string]string{"app": "web", "mesh": "on"}, 1)

	service.Spec.PublishNotReadyAddresses = true
	if _, err := buildTaskTemplate(newTestTask(t), n); err == nil || !strings.Contains(err.Error(), "would get traffic, because Service web") {
		t.Errorf("got %v, want a refusal", err)
	}
}
