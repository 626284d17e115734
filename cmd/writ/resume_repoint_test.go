package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/testenv"
)

// testRepoint changes the selectors of Services whose workloads stay: one follows a new pod
// label, and one moves to a new Deployment.
func testRepoint(t *testing.T, target, kubeconfig, driver string) {
	t.Parallel()
	start := func(t *testing.T, name string) *resumeLab {
		return newResumeLab(t, resumeOptions{target, kubeconfig, driver, "repoint-" + driver + "-" + name, "repoint.yaml"})
	}

	undisturbed := start(t, "undisturbed")
	before := undisturbed.readState()
	undisturbed.must(undisturbed.deploy(0))
	writes := undisturbed.countWrites()
	after := undisturbed.readState()

	for write := 1; write <= writes; write++ {
		if write != writes/2 && !testenv.IsFull() {
			continue
		}

		t.Run(fmt.Sprint("resume-", write), func(t *testing.T) {
			t.Parallel()
			l := start(t, fmt.Sprint("resume-", write))
			_ = l.deploy(write)
			l.checkServices()

			l.must(l.deploy(0))
			l.compareState(after)
		})
	}
	if driver == "sync" {
		return
	}

	t.Run("never-ready", func(t *testing.T) {
		t.Parallel()
		l := start(t, "never-ready")
		l.breakImage("web:2")
		for range 2 {
			if l.run(0, "apply", l.dir, "--yes", "--timeout", "1s") == nil {
				t.Fatal("the apply has succeeded")
			}
			l.checkServices()
			l.checkSelectsBothVersions()
			l.checkReachesBothPools()
		}

		l.must(l.run(0, "rollback", "app", "--yes", "--timeout", "1m"))
		want := before
		want.Revision = l.readState().Revision
		l.compareState(want)
	})

	t.Run("canary", func(t *testing.T) {
		t.Parallel()
		l := start(t, "canary")
		path := filepath.Join(l.dir, "app.yaml")
		text, err := os.ReadFile(path)
		l.must(err)
		tested := strings.Replace(string(text), "kind: Deployment\nmetadata: {", "kind: Deployment\nmetadata: {annotations: {writ.dev/canary: '{}'}, ", 1)
		l.must(os.WriteFile(path, []byte(tested), 0o600))

		l.breakImage("web:2")
		if l.deploy(0) == nil {
			t.Fatal("the canary has passed")
		}
		l.checkServices()
		l.checkSelectsBothVersions()
	})
}

// checkReachesBothPools requires that the policies admit the new pods before the Service moves.
func (l *resumeLab) checkReachesBothPools() {
	if l.target != "kube" {
		return
	}

	admitted := map[string]bool{}
	for _, o := range l.list(api.NetworkPolicy) {
		policy, err := api.Decode[networkingv1.NetworkPolicy](o)
		l.must(err)
		if strings.Contains(string(o.MemberJSON("spec")), `"writ.dev/workload":"relabeled"`) && len(policy.Spec.Ingress) > 0 {
			admitted[policy.Spec.PodSelector.MatchLabels["app"]] = true
		}
	}
	if !admitted["pool-1"] || !admitted["pool-2"] {
		l.t.Errorf("the consumer is admitted to %v", admitted)
	}
}

// checkSelectsBothVersions requires that traffic can reach the old and the new pods of the
// relabeled Deployment, and that its Service selects no other.
func (l *resumeLab) checkSelectsBothVersions() {
	o, err := l.client.Get(l.t.Context(), api.Service.Key(l.namespace, "relabeled"))
	l.must(err)
	service, err := api.Decode[corev1.Service](o)
	l.must(err)
	if want := (labels.Set{"app": "relabeled"}); !labels.Equals(service.Spec.Selector, want) {
		l.t.Errorf("the Service selects %v, want %v", service.Spec.Selector, want)
	}

	relabeled := 0
	for _, o := range l.list(api.NetworkPolicy) {
		policy, err := api.Decode[networkingv1.NetworkPolicy](o)
		l.must(err)

		selectors := []labels.Set{policy.Spec.PodSelector.MatchLabels}
		for _, rule := range policy.Spec.Egress {
			for _, peer := range rule.To {
				if peer.PodSelector != nil {
					selectors = append(selectors, peer.PodSelector.MatchLabels)
				}
			}
		}
		for _, selector := range selectors {
			if selector.Has("version") {
				l.t.Errorf("%s selects only %v", o.Key(), selector)
			}
			if selector["app"] == "relabeled" {
				relabeled++
			}
		}
	}
	if l.target == "kube" && relabeled < 2 {
		l.t.Errorf("%d policies select the pods, want one for each direction", relabeled)
	}
}
