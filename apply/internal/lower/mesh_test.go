package lower

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
)

func TestMeshDetection(t *testing.T) {
	const (
		sidecar = `"writ.dev/meshes":"istio"`
		ambient = `"writ.dev/meshes":"istio-ambient"`
		linkerd = `"writ.dev/meshes":"linkerd"`
		none    = "writ.dev/meshes"
		ingress = `{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {namespace: d, name: web}, spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}}`
		applied = `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: d, name: writ-default-deployment-web, labels: {writ.dev/release: r}, annotations: {writ.dev/meshes: linkerd}}}`
	)
	namespace := func(meta string) string {
		return `{apiVersion: v1, kind: Namespace, metadata: {name: d, ` + meta + `}}`
	}
	in := func(meta string) []string { return []string{kubeDNS, namespace(meta)} }
	withLabel := func(label string) []string {
		return []string{strings.Replace(web, "{app: web}", "{app: web, "+label+"}", 1)}
	}
	plain := []string{web}

	for _, c := range []compileCase{
		{name: "none", documents: plain, cluster: in(""), not: none},
		{name: "sidecars", documents: plain, cluster: in("labels: {istio-injection: enabled}"), want: `"port":15012`},
		{name: "revision", documents: plain, cluster: in("labels: {istio.io/rev: canary}"), want: sidecar},
		{name: "pod joins", documents: withLabel(`sidecar.istio.io/inject: "true"`), cluster: in(""), want: sidecar},
		{name: "pod leaves", documents: withLabel(`sidecar.istio.io/inject: "false"`), cluster: in("labels: {istio-injection: enabled}"), not: none},
		{name: "ambient", documents: plain, cluster: in("labels: {istio.io/dataplane-mode: ambient}"), want: "169.254.7.127/32", not: "15012"},
		{name: "pod leaves ambient", documents: withLabel("istio.io/dataplane-mode: none"), cluster: in("labels: {istio.io/dataplane-mode: ambient}"), not: none},
		{name: "Linkerd", documents: plain, cluster: in("annotations: {linkerd.io/inject: enabled}"), want: `"port":8086`},
		{name: "document without the label", documents: []string{web, namespace("")}, cluster: in("annotations: {linkerd.io/inject: enabled}"), want: linkerd},
		{name: "offline", documents: []string{web, namespace("labels: {istio.io/dataplane-mode: ambient}")}, want: ambient},
		{name: "stated", settings: "facts: {mesh: istio, meshNamespace: mesh}", documents: plain, want: `"kubernetes.io/metadata.name":"mesh"`},
		{name: "stated wrongly", settings: "facts: {mesh: none}", documents: plain, cluster: in("labels: {istio-injection: enabled}"), want: sidecar},
		{name: "tenant after an administrator", documents: plain, cluster: []string{applied}, adjust: forbid, want: linkerd},
		{name: "route", settings: "facts: {mesh: linkerd}", documents: []string{web, webService, ingress}, want: "writ-routes-controller.web", not: "writ-public"},
		{
			name: "named router", settings: "facts: {mesh: linkerd}, callers: {edge: {namespace: e, selector: {a: b}, routes: true}}",
			documents: []string{web, webService, ingress}, want: "writ-routes-edge.web", not: "writ-public",
		},
		{name: "bad statement", settings: "facts: {mesh: consul}", want: `unknown value "consul"`},
	} {
		t.Run(c.name, c.run)
	}
}

// TestTunnelFollowsEveryRule asserts, on random graphs, that a mesh adds its tunnel between
// exactly the pods that may connect without it.
func TestTunnelFollowsEveryRule(t *testing.T) {
	tunnels := 0
	for seed := range uint64(10) {
		plain := newGraph(t, seed).compileReleases()
		for o := range indexDocuments(plain).List(api.NetworkPolicy.Group, api.NetworkPolicy.Kind, "") {
			before, _ := api.Decode[networkingv1.NetworkPolicy](o)
			if IsDefaultPolicy(o) {
				continue
			}

			w := policyWriter{meshes: map[string][]string{before.Namespace: {render.MeshLinkerd}}}
			after := policy{namespace: before.Namespace, ingress: slices.Clone(before.Spec.Ingress), egress: slices.Clone(before.Spec.Egress)}
			w.admitTunnels(&after)

			for _, rule := range after.ingress[len(before.Spec.Ingress):] {
				tunnels++
				checkTunnelPeers(t, o.Name(), rule.From, before.Spec.Ingress[0].From)
			}
			for _, rule := range after.egress[len(before.Spec.Egress):] {
				tunnels++
				checkTunnelPeers(t, o.Name(), rule.To, before.Spec.Egress[0].To)
			}
		}
	}

	if tunnels < 100 {
		t.Errorf("the graphs are too simple: %d tunnels", tunnels)
	}
}

func checkTunnelPeers(t *testing.T, name string, got, declared []peer) {
	t.Helper()
	isUndeclared := func(p peer) bool {
		return !slices.ContainsFunc(declared, func(d peer) bool { return d.String() == p.String() }) || p.IPBlock != nil
	}
	if len(got) == 0 || slices.ContainsFunc(got, isUndeclared) {
		t.Errorf("%s opens the tunnel to %v, but its rule has %v", name, got, declared)
	}
}

func TestRolloutPolicyKeepsTunnel(t *testing.T) {
	o := enforce("r")
	o.Settings.Facts.Mesh = render.MeshIstioAmbient
	state := indexDocuments(mustCompile(t, parseDocuments(t, web, webService), o))
	generated, _ := state.Get(api.NetworkPolicy.Key("d", "writ-self-web.deployment-web"))

	backends := Backends{Namespace: "d", Selectors: []labels.Set{{"app": "new"}}, Ports: []PortGroup{{corev1.ProtocolTCP, []int32{8080, 8081}}}}
	widened, err := BuildRolloutPolicies(generated, backends)
	if err != nil || len(widened) != 1 {
		t.Fatalf("got %d policies, %v", len(widened), err)
	}

	spec := access.Find[networkingv1.NetworkPolicy](access.NewObjects(widened), widened[0].Key()).Spec
	if len(spec.Egress) != 2 || !isTunnelRule(spec.Egress[1].Ports) || spec.Egress[1].To[0].PodSelector.MatchLabels["app"] != "new" {
		t.Errorf("the rollout policy lacks the tunnel to the new pods: %s", widened[0].JSON())
	}
}
