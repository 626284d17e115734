//go:build linux

package nodeagent

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/clientcmd"
)

func TestProxyDialsPodAddress(t *testing.T) { runOnBothRuntimes(t, testProxyDialsPodAddress) }

func testProxyDialsPodAddress(t *testing.T, c *cluster) {
	p, other := c.run(app("p", "serve")), c.run(app("other", "serve"))
	config, err := clientcmd.BuildConfigFromFlags("", c.serveAPI())
	if err != nil {
		t.Fatal(err)
	}
	config.QPS = -1
	client, _ := newCoreClient(t, config)
	get := func(port, path string, query map[string]string) (string, error) {
		request := client.Get().Namespace(p.Namespace).Resource("pods").Name(p.Name + ":" + port).SubResource("proxy").Suffix(path)
		for name, value := range query {
			request.Param(name, value)
		}
		b, err := request.DoRaw(t.Context())
		return string(b), err
	}
	c.eventually("the pod's server", func() error { _, err := get("8080", "/name", nil); return err })

	if _, err := get("8080", "/listen", map[string]string{"address": "127.0.0.1:8081"}); err != nil {
		t.Fatal(err)
	}
	if got, err := get("8080", "/try", map[string]string{"address": "127.0.0.1:8081"}); got != "ok p" {
		t.Fatalf("from inside the pod: %q, %v", got, err)
	}
	if got, _ := get("8081", "/name", nil); !strings.Contains(got, "connection refused") {
		t.Errorf("a port on the pod's loopback: %q", got)
	}

	forged := p.DeepCopy()
	forged.ResourceVersion, forged.Status.PodIP, forged.Status.PodIPs = "", other.Status.PodIP, other.Status.PodIPs
	client.Put().Namespace(p.Namespace).Resource("pods").Name(p.Name).SubResource("status").Body(forged).Do(t.Context()) // refused or ignored
	if got, err := get("8080", "/name", nil); got != "p" {
		t.Errorf("with another pod's address in the status: %q, %v", got, err)
	}
}

// The address of a force-deleted pod can be assigned again before that pod has stopped.
func TestProxyRefusesSharedAddress(t *testing.T) {
	host := func(uid types.UID) *hostedPod {
		return &hostedPod{pod: &corev1.Pod{UID: uid, Status: corev1.PodStatus{PodIP: "10.244.0.2"}}}
	}
	a := &agent{pods: &podSet{pods: map[string]*hostedPod{"old": host("old"), "new": host("new")}}}
	for _, uid := range []string{"new", "unknown"} {
		if ip, err := a.findPodIP(uid); err == nil {
			t.Errorf("pod %s resolves to %s", uid, ip)
		}
	}
}
