package apiserver_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

func (k *kubectl) expect(t *testing.T, command, want string) {
	t.Helper()
	stdout, stderr, _ := k.try(t, "", strings.Fields(command)...)
	if got := strings.Join(strings.Fields(stdout+stderr), " "); !strings.Contains(got, want) {
		t.Errorf("kubectl %s: got %q, want %q", command, got, want)
	}
}

func (k *kubectl) applyYAML(t *testing.T, documents ...string) {
	t.Helper()
	k.run(t, "---\n"+strings.Join(documents, "\n---\n"), "apply", "--server-side", "-f", "-")
}

func TestServiceTypeChanges(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	k := start(t).kubectl(t)
	k.applyYAML(t, `{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {type: LoadBalancer, externalTrafficPolicy: Local, ports: [{port: 80}]}}`)
	k.expect(t, "get svc a", "<pending> 80:3")
	k.expect(t, `patch svc a --subresource status -p {"status":{"loadBalancer":{"ingress":[{"ip":"x"}]}}}`, "not an IP address")
	k.expect(t, `patch svc a --subresource status -p {"status":{"loadBalancer":{"ingress":[{"ip":"127.0.0.2"}]}}}`, "patched")
	k.expect(t, "get svc a", "127.0.0.2 80:3")
	k.expect(t, `patch svc a -p {"spec":{"type":"ExternalName","externalName":"db.example"}} -o jsonpath={.status}`, `{"loadBalancer":{}}`)
	k.expect(t, "get svc a", "ExternalName <none> db.example 80/TCP")
	k.expect(t, `patch svc a -p {"spec":{"type":"ClusterIP"}} -o jsonpath={.spec.clusterIP}`, "10.96.")
}

func TestClaimUpdates(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Parallel()
	k := start(t).kubectl(t)
	k.applyYAML(t, `{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: fast, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}, provisioner: a.io/b}`,
		`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: a}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}}`)
	const resize = `patch pvc a -p {"spec":{"resources":{"requests":{"storage":"%dGi"}}}}`
	k.expect(t, "get sc", "fast (default) a.io/b Delete Immediate false")
	k.expect(t, "get pvc", "a Pending fast")
	k.expect(t, fmt.Sprintf(resize, 3), "cannot be changed")
	k.expect(t, `patch pvc a -p {"spec":{"volumeName":"v"}}`, "patched")
	k.expect(t, `patch pvc a -p {"spec":{"volumeName":"w"}}`, "cannot be changed")
	k.expect(t, `patch pvc a --subresource status -p {"status":{"phase":"Bound","capacity":{"storage":"2Gi"},"accessModes":["ReadWriteOnce"]}}`, "patched")
	k.expect(t, "get pvc", "a Bound v 2Gi RWO fast")
	k.expect(t, fmt.Sprintf(resize, 1), "cannot shrink")
	k.expect(t, fmt.Sprintf(resize, 3), "allowVolumeExpansion")
	k.expect(t, `patch sc fast -p {"allowVolumeExpansion":true}`, "patched")
	k.expect(t, fmt.Sprintf(resize, 3), "patched")
	k.expect(t, "create quota q --hard requests.storage=4Gi", "created")
	k.expect(t, fmt.Sprintf(resize, 5), "exceeded quota")
	k.expect(t, `patch sc fast -p {"provisioner":"a.io/c"}`, "cannot be changed")
}

func TestIngressGetsDefaultClass(t *testing.T) {
	k := start(t).kubectl(t)
	k.applyYAML(t, `{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: web, annotations: {ingressclass.kubernetes.io/is-default-class: "true"}}, spec: {controller: a.io/b}}`,
		`{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: a}, spec: {rules: [{host: a.example}], tls: [{secretName: a}]}}`)
	k.expect(t, `patch ing a --subresource status -p {"status":{"loadBalancer":{"ingress":[{"ip":"127.0.0.2"}]}}}`, "patched")
	k.expect(t, "get ing", "a web a.example 127.0.0.2 80, 443")
}

func TestAutoscalerV1KeepsV2Fields(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	k := start(t).kubectl(t)
	k.applyYAML(t, `{apiVersion: autoscaling/v1, kind: HorizontalPodAutoscaler, metadata: {name: a}, spec: {maxReplicas: 3, targetCPUUtilizationPercentage: 50, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: a}}}`)
	k.expect(t, `patch hpa a --type json -p [{"op":"add","path":"/spec/metrics/-","value":{"type":"Resource","resource":{"name":"memory","target":{"type":"Utilization","averageUtilization":70}}}}]`, "patched")
	const v1 = "horizontalpodautoscalers.v1.autoscaling"
	k.expect(t, "get "+v1+" a -o jsonpath={.apiVersion},{.spec.targetCPUUtilizationPercentage}", "autoscaling/v1,50")
	k.expect(t, "patch "+v1+` a -p {"spec":{"targetCPUUtilizationPercentage":60}}`, "patched")
	k.expect(t, "get hpa a -o jsonpath={.spec.metrics[*].resource.target.averageUtilization},{.metadata.annotations}.", "60 70,.")
	k.expect(t, "get "+v1, "60%")
}

func TestUnsupportedKindsCanBeUninstalled(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	k := start(t).kubectl(t)
	const webhook = `{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "MutatingWebhookConfiguration", "metadata": {"name": "a"}}`
	if got := k.fails(t, webhook, "apply", "--server-side", "-f", "-"); !strings.Contains(got, "--target kube") {
		t.Errorf("the rejection does not point to --target kube: %s", got)
	}
	k.run(t, webhook, "delete", "--ignore-not-found", "-f", "-")
}
