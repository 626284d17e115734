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
	"github.com/writ-dev/writ/internal/testenv"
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
			l.checkAdmitted(l.readSelector("pool")["app"])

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
			l.checkAdmitted("pool-1", "pool-2") // the policies precede the Service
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

func (l *resumeLab) readSelector(name string) labels.Set {
	o, err := l.client.Get(l.t.Context(), api.Service.Key(l.namespace, name))
	l.must(err)
	service, err := api.Decode[corev1.Service](o)
	l.must(err)
	return service.Spec.Selector
}

// checkAdmitted requires policies that admit the consumer to the pods of each pool.
func (l *resumeLab) checkAdmitted(pools ...string) {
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
	for _, pool := range pools {
		if !admitted[pool] {
			l.t.Errorf("the consumer is not admitted to %s, but to %v", pool, admitted)
		}
	}
}

// checkSelectsBothVersions requires that traffic can reach the old and the new pods of the
// relabeled Deployment, and that its Service selects no other.
func (l *resumeLab) checkSelectsBothVersions() {
	if got, want := l.readSelector("relabeled"), (labels.Set{"app": "relabeled"}); !labels.Equals(got, want) {
		l.t.Errorf("the Service selects %v, want %v", got, want)
	}

	if l.target != "kube" {
		return
	}

	// EKS opens a Service's address only to an egress rule with the Service's own selector.
	admitted := map[string]bool{}
	for _, o := range l.list(api.NetworkPolicy) {
		policy, err := api.Decode[networkingv1.NetworkPolicy](o)
		l.must(err)

		if subject := policy.Spec.PodSelector.MatchLabels; len(policy.Spec.Ingress) > 0 && len(policy.Spec.Egress) == 0 {
			admitted["ingress to "+subject["version"]] = true
		}
		for _, rule := range policy.Spec.Egress {
			for _, peer := range rule.To {
				if peer.PodSelector != nil && labels.Equals(peer.PodSelector.MatchLabels, l.readSelector("relabeled")) {
					admitted["egress"] = true
				}
			}
		}
	}

	admitsBoth := admitted["ingress to v1"] && admitted["ingress to v2"]
	if !admitted["egress"] || !admitsBoth {
		l.t.Errorf("the policies allow only %v, want both directions for both versions", admitted)
	}
}
