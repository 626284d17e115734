//go:build linux

package nodeagent

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
)

// service creates a Service of a namespace, with port 80.
func (c *cluster) service(namespace, name string, kind corev1.ServiceType) *corev1.Service {
	c.t.Helper()
	s := &corev1.Service{Namespace: namespace, Name: name}
	s.Spec.Type = kind
	s.Spec.Selector = map[string]string{"app": name}
	s.Spec.Ports = []corev1.ServicePort{{Name: "http", Port: 80, TargetPort: intstr.FromInt32(8080)}}
	o := c.create(api.Service, s)
	s, err := api.Decode[corev1.Service](o)
	if err != nil {
		c.t.Fatal(err)
	}
	return s
}

// published makes a pod reachable for the test: the agent publishes a node
// port that leads to it.
func (c *cluster) published(p *corev1.Pod) func(path string, query ...string) string {
	c.t.Helper()
	s := c.service(p.Namespace, p.Name, corev1.ServiceTypeNodePort)
	c.slice(s, p)
	base := fmt.Sprintf("http://127.0.0.1:%d", s.Spec.Ports[0].NodePort)
	return func(path string, query ...string) string {
		c.t.Helper()
		q := url.Values{}
		for i := 0; i < len(query); i += 2 {
			q.Set(query[i], query[i+1])
		}
		var body string
		c.eventually("GET "+path, func() error {
			client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
			resp, err := client.Get(base + path + "?" + q.Encode())
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			b, err := io.ReadAll(resp.Body)
			body = string(b)
			return err
		})
		return body
	}
}

func (c *cluster) slice(s *corev1.Service, pods ...*corev1.Pod) {
	c.t.Helper()
	name, port, proto := "http", int32(8080), corev1.ProtocolTCP
	e := &discoveryv1.EndpointSlice{
		Namespace: s.Namespace, Name: s.Name + "-1", Labels: map[string]string{discoveryv1.LabelServiceName: s.Name},
		AddressType: discoveryv1.AddressTypeIPv4,
		Ports:       []discoveryv1.EndpointPort{{Name: &name, Port: &port, Protocol: &proto}},
	}
	yes := true
	for _, p := range pods {
		e.Endpoints = append(e.Endpoints, discoveryv1.Endpoint{
			Addresses: []string{p.Status.PodIP}, Conditions: discoveryv1.EndpointConditions{Ready: &yes},
			TargetRef: &corev1.ObjectReference{Kind: "Pod", Namespace: p.Namespace, Name: p.Name, UID: p.UID},
		})
	}
	c.create(api.EndpointSlice, e)
}

// undeclared waits for the Event that tells of an attempt.
func (c *cluster) undeclared(p *corev1.Pod, to string) *corev1.Event {
	c.t.Helper()
	return c.refused(api.ReasonUndeclared, p, to)
}

func (c *cluster) refused(reason string, p *corev1.Pod, to string) *corev1.Event {
	c.t.Helper()
	var found *corev1.Event
	c.eventually("event of "+p.Name+" to "+to, func() error {
		list, err := c.system.List(c.t.Context(), api.EventKind, api.ListOptions{})
		if err != nil {
			return err
		}
		for _, o := range list.Items {
			e, err := api.Decode[corev1.Event](o)
			if err != nil {
				return err
			}
			if e.Reason == reason && e.InvolvedObject.UID == p.UID && e.Annotations[api.AnnotationTo] == to {
				found = e
				return nil
			}
		}
		return errors.New("no such event")
	})
	return found
}

// The whole point: what is declared works, by name and by address; what is not
// is refused at once, by name and by address, and told.
func TestDeclaredWorksUndeclaredIsRefused(t *testing.T) {
	c := newCluster(t)
	store := c.run(app("store", "serve"))
	storeService := c.service("default", "store", corev1.ServiceTypeClusterIP)
	c.slice(storeService, store)
	web, intruder := c.bind(app("web", "serve")), c.bind(app("intruder", "serve"))
	c.grant(web, grantOf(web, storeService, store))
	c.grant(intruder)
	c.running(web)
	c.running(intruder)
	askWeb, askIntruder := c.published(web), c.published(intruder)

	for _, address := range []string{"store:80", "store.default:80", "store.default.svc.cluster.local:80", storeService.Spec.ClusterIP + ":80", store.Status.PodIP + ":8080"} {
		if got := askWeb("/try", "network", "tcp", "address", address); got != "ok store" {
			t.Errorf("declared %s: %s", address, got)
		}
	}
	if got := askWeb("/try", "network", "udp", "address", "store:80"); got != "ok" {
		t.Errorf("declared UDP: %s", got)
	}
	for _, address := range []string{storeService.Spec.ClusterIP + ":80", store.Status.PodIP + ":8080"} {
		start := time.Now()
		if got := askIntruder("/try", "network", "tcp", "address", address); !strings.Contains(got, "connection refused") {
			t.Errorf("undeclared %s: %s", address, got)
		}
		if took := time.Since(start); took > time.Second {
			t.Errorf("the refusal took %v", took)
		}
	}

	lookupStart := time.Now()
	if got := askIntruder("/lookup", "name", "store"); !strings.Contains(got, "misbehaving") {
		t.Errorf("undeclared name: %s", got)
	}

	// A resolver repeats a refused query, and the DNS server counts the repetitions once
	// every 250 ms. On a busy machine, one lookup can take longer than that.
	maxRepeats := int32(time.Since(lookupStart) / (250 * time.Millisecond))

	if got := askIntruder("/try", "network", "tcp", "address", "8.8.8.8:53"); !strings.Contains(got, "refused") {
		t.Errorf("another resolver: %s", got)
	}
	e := c.undeclared(intruder, "default/store:80")
	c.eventually("all attempts are counted", func() error {
		e = c.undeclared(intruder, "default/store:80")
		if e.Count < 3 || e.Count > 3+maxRepeats {
			return fmt.Errorf("count %d: %s", e.Count, e.Message)
		}
		return nil
	})
	if from := e.Annotations[api.AnnotationFrom]; from != "Pod/intruder" {
		t.Errorf("from %q", from)
	}
	c.undeclared(intruder, "8.8.8.8:53")
	list, err := c.system.List(t.Context(), api.EventKind, api.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range list.Items {
		if e, _ := api.Decode[corev1.Event](o); e.Reason == api.ReasonUndeclared && e.InvolvedObject.Name == "web" {
			t.Errorf("declared access was reported: %s", e.Message)
		}
	}
}

// The first packet of the first container finds the rules in place,
// and no container starts before.
func TestStartGate(t *testing.T) {
	c := newCluster(t)
	store := c.run(app("store", "serve"))
	service := c.service("default", "store", corev1.ServiceTypeClusterIP)
	web := c.bind(app("web", "try", service.Spec.ClusterIP+":80"))
	c.until(web, "waiting for grants", func(p *corev1.Pod) bool {
		s := p.Status.ContainerStatuses
		return len(s) == 1 && s[0].State.Waiting != nil && s[0].State.Waiting.Message == api.MessageAwaitingGrants
	})
	c.grant(web, grantOf(web, service, store))
	c.running(web)
	c.eventually("log", func() error {
		log, err := c.log(web, "")
		if err != nil {
			return err
		}
		if !strings.Contains(log, "result ok store\n") {
			return fmt.Errorf("log: %s", log)
		}
		return nil
	})
}

// Revocation reaches the node.
func TestRevocation(t *testing.T) {
	c := newCluster(t)
	store, web := c.run(app("store", "serve")), c.bind(app("web", "serve"))
	service := c.service("default", "store", corev1.ServiceTypeClusterIP)
	g := grantOf(web, service, store)
	c.grant(web, g)
	c.running(web)
	ask := c.published(web)
	if got := ask("/try", "network", "tcp", "address", "store:80"); got != "ok store" {
		t.Fatalf("declared: %s", got)
	}
	if err := c.system.Delete(t.Context(), api.GrantKind.Key("", g.Name), ""); err != nil {
		t.Fatal(err)
	}
	c.eventually("revoked", func() error {
		if got := ask("/try", "network", "tcp", "address", service.Spec.ClusterIP+":80"); !strings.Contains(got, "refused") {
			return errors.New(got)
		}
		return nil
	})
}

// TestNetworkPolicyCloses: what a Grant says is closed is refused, also for a
// live connection, told as what it is, and open again when that is gone.
func TestNetworkPolicyCloses(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	c := newCluster(t)
	store, web := c.run(app("store", "serve")), c.bind(app("web", "serve"))
	service := c.service("default", "store", corev1.ServiceTypeClusterIP)
	g := grantOf(web, service, store)
	c.grant(web, g)
	c.running(web)
	ask := c.published(web)
	if got := ask("/try", "network", "tcp", "address", "store:80"); got != "ok store" {
		t.Fatalf("declared: %s", got)
	}
	set := func(closed ...api.GrantClosure) {
		t.Helper()
		live, err := get[api.Grant](t.Context(), c.system, api.GrantKind.Key("", g.Name))
		if err != nil {
			t.Fatal(err)
		}
		live = live.DeepCopy()
		for i := range live.Spec.Ports {
			live.Spec.Ports[i].Closed = closed
		}
		if _, err := c.system.Transact(t.Context(), api.Transaction{Operations: []api.Operation{c.operation(api.ActionUpdate, api.GrantKind, live)}}); err != nil {
			t.Fatal(err)
		}
	}
	flow := ask("/open", "address", service.Spec.ClusterIP+":80")
	if got := ask("/ask", "flow", flow); got != "ok" {
		t.Fatalf("a new connection: %s", got)
	}
	set(api.GrantClosure{From: []string{string(web.UID)}, By: "default/shut"})
	c.eventually("closed", func() error {
		if got := ask("/try", "network", "tcp", "address", service.Spec.ClusterIP+":80"); !strings.Contains(got, "refused") {
			return errors.New(got)
		}
		return nil
	})
	if got := ask("/ask", "flow", flow); got == "ok" {
		t.Error("a live connection outlives the policy that closes it")
	}
	e := c.refused(api.ReasonClosed, web, "default/store:80")
	if want := "NetworkPolicy default/shut blocks access to default/store:80 from Deployment/web: refused"; !strings.HasPrefix(e.Message, want) {
		t.Errorf("event %q, want %q", e.Message, want)
	}
	set()
	c.eventually("open again", func() error {
		if got := ask("/try", "network", "tcp", "address", "store:80"); got != "ok store" {
			return errors.New(got)
		}
		return nil
	})
}

// An address in a grant counts only for the pod it was written for.
func TestGrantOfAnotherPodsAddress(t *testing.T) {
	c := newCluster(t)
	store, web := c.run(app("store", "serve")), c.bind(app("web", "serve"))
	service := c.service("default", "store", corev1.ServiceTypeClusterIP)
	g := grantOf(web, service, store)
	g.Spec.From[0].PodUID = "a-pod-that-is-gone"
	c.grant(web, g)
	c.running(web)
	ask := c.published(web)
	if got := ask("/try", "network", "tcp", "address", store.Status.PodIP+":8080"); !strings.Contains(got, "refused") {
		t.Errorf("the grant of a former holder of the address: %s", got)
	}
	if got := ask("/lookup", "name", "store"); !strings.Contains(got, "misbehaving") {
		t.Errorf("the name of a former holder of the address: %s", got)
	}
}

func TestDeletionStopsAndRemoves(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	c := newCluster(t)
	p := c.run(app("web", "stubborn"))
	c.published(p)("/name") // it ignores SIGTERM before it serves
	key := api.Pod.Key(p.Namespace, p.Name)
	start := time.Now()
	if err := c.system.Delete(t.Context(), key, string(p.UID)); err != nil {
		t.Fatal(err)
	}
	c.eventually("object is gone", func() error {
		if _, err := c.system.Get(t.Context(), key); err == nil {
			return errors.New("it is there")
		}
		return nil
	})
	if took := time.Since(start); took < 900*time.Millisecond || took > 20*time.Second {
		t.Errorf("stopping took %v of 1 s grace", took)
	}
}

// TestPublishedToTheEnd: a Service that publishes pods whatever they do never lets
// go of one, so a deleted pod does not wait for that.
func TestPublishedToTheEnd(t *testing.T) {
	c := newCluster(t)
	p := app("db", "serve")
	grace := int64(60)
	p.Spec.TerminationGracePeriodSeconds = &grace
	p.Spec.Containers[0].ReadinessProbe = &corev1.Probe{
		TCPSocket:     &corev1.TCPSocketAction{Port: intstr.FromInt32(8080)},
		PeriodSeconds: 1, TimeoutSeconds: 1, SuccessThreshold: 1, FailureThreshold: 1,
	}
	p = c.bind(p)
	s := &corev1.Service{Namespace: "default", Name: "db"}
	s.Spec.ClusterIP, s.Spec.PublishNotReadyAddresses = corev1.ClusterIPNone, true
	s.Spec.Selector, s.Spec.Ports = map[string]string{"app": "db"}, []corev1.ServicePort{{Name: "http", Port: 8080}}
	c.create(api.Service, s)
	c.grant(p, grantOf(p, s, p))
	c.until(p, "ready", func(p *corev1.Pod) bool { // it ignores SIGTERM before it serves
		return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
		})
	})
	if err := c.system.Delete(t.Context(), api.Pod.Key(p.Namespace, p.Name), string(p.UID)); err != nil {
		t.Fatal(err)
	}
	c.eventually("gone before the wait for its Services is over", func() error {
		if _, err := c.system.Get(t.Context(), api.Pod.Key(p.Namespace, p.Name)); err == nil {
			return errors.New("it is there")
		}
		return nil
	})
}
