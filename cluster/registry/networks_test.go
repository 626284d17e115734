package registry_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/registry"
)

const nodeDoc = `{"apiVersion":"v1","kind":"Node","metadata":{"name":%q}}`

// expectError checks that err contains want, or is nil if want is empty.
func expectError(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Fatalf("got error %v, want %q", err, want)
	}
}

func TestConfiguredNetworks(t *testing.T) {
	w := newWorld(t, nil)
	set := func(pods, services string) error {
		var n api.Networks
		n.Pods, _ = netip.ParsePrefix(pods)
		n.Services, _ = netip.ParsePrefix(services)
		return w.SetNetworks(t.Context(), n)
	}
	expectError(t, set("", "10.64.8.0/24"), "overlaps 10.64.8.0/24, which is for Services")
	expectError(t, set("169.254.0.0/20", ""), "link-local")
	expectError(t, set("172.20.0.1/16", ""), "use 172.20.0.0/16")
	expectError(t, set("fd00::/16", ""), "must be an IPv4 range")
	expectError(t, set("172.20.0.0/23", "172.21.0.0/24"), "")

	c := w.As(user)
	for i := range 2 {
		n := decode[corev1.Node](t, create(t, c, doc(t, nodeDoc, fmt.Sprint("n", i))))
		if n.Spec.PodCIDR != fmt.Sprintf("172.20.%d.0/24", i) || api.ReadNetworks(n.Annotations).Services.String() != "172.21.0.0/24" {
			t.Errorf("node %d has %s and %v", i, n.Spec.PodCIDR, n.Annotations)
		}
	}
	_, err := c.Create(t.Context(), doc(t, nodeDoc, "extra"))
	if expectError(t, err, "all 2 node ranges of --pod-cidr 172.20.0.0/23 are in use"); !apierrors.IsForbidden(err) {
		t.Errorf("got %#v, want a 403", err)
	}
	if ip := decode[corev1.Service](t, create(t, c, service(t, "a", nodePortSpec))).Spec.ClusterIP; !strings.HasPrefix(ip, "172.21.0.") {
		t.Errorf("cluster IP %s", ip)
	}
	create(t, c, pod(t, "p"))
	for _, tc := range []struct{ cidr, want string }{{"172.20.1.0/24", "reserved for pods"}, {"10.64.1.0/24", ""}} {
		_, err = c.Create(t.Context(), doc(t, `{"apiVersion":"writ.dev/v1alpha1","kind":"Dependency","metadata":{"generateName":"d","namespace":"default"},
			"spec":{"consumer":{"kind":"Pod","name":"p"},"target":{"external":{"cidr":%q,"ports":[80]}}}}`, tc.cidr))
		expectError(t, err, tc.want)
	}
	expectError(t, set("", ""), "")
	expectError(t, set("10.64.0.0/16", ""), "this cluster has Nodes or Services in --pod-cidr 172.20.0.0/23")
}

func TestAddressWaitsUntilNoNodeGrantsIt(t *testing.T) {
	w := newWorld(t, nil)
	c := w.As(registry.System)
	create(t, c, doc(t, nodeDoc, "n"))
	create(t, c, doc(t, nodeDoc, "other"))
	const lease = `{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"name":"other","namespace":"kube-node-lease","annotations":{"writ.dev/applied-revision":"%d"}}}`
	create(t, c, doc(t, lease, 0))
	confirm := func() {
		_, err := c.Update(t.Context(), doc(t, lease, w.Revision()))
		expectError(t, err, "")
	}
	var last *corev1.Pod
	serial := 0
	bind := func() error {
		serial++
		out, err := c.Bind(t.Context(), "default", create(t, c, pod(t, fmt.Sprint("p", serial))).Name(), "", "n", registry.WriteOptions{})
		if err == nil {
			last = decode[corev1.Pod](t, out.Object)
		}
		return err
	}
	deleteLast := func() {
		_, err := c.DeleteWith(t.Context(), api.Pod.Key("default", last.Name), registry.DeleteOptions{GracePeriodSeconds: new(int64)})
		expectError(t, err, "")
	}
	for range 253 {
		expectError(t, bind(), "")
	}
	grant := create(t, c, doc(t, `{"apiVersion":"writ.dev/v1alpha1","kind":"Grant","metadata":{"name":"g"},"spec":{"from":[{"ip":%q,"podUID":"u"}]}}`, last.Status.PodIP))
	deleteLast()
	confirm()
	expectError(t, bind(), "their Grants to be removed")
	expectError(t, c.Delete(t.Context(), grant.Key(), ""), "")
	expectError(t, bind(), "node other to revoke them")
	confirm()
	expectError(t, bind(), "")

	// A lost node holds back an address only if it was lost after the pod started.
	deleteLast()
	for _, lost := range []struct{ year, want string }{{"2200", "node other"}, {"1990", ""}} {
		_, err := c.UpdateStatus(t.Context(), doc(t, `{"apiVersion":"v1","kind":"Node","metadata":{"name":"other"},
			"status":{"conditions":[{"type":"Ready","status":"Unknown","lastTransitionTime":"%s-01-01T00:00:00Z"}]}}`, lost.year))
		expectError(t, err, "")
		expectError(t, bind(), lost.want)
	}
}
