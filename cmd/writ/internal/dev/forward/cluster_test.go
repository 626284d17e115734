package forward

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/internal/stream"
)

// podPort is the only port on which a test pod listens.
const podPort = 7000

// testPod is a pod and the local server that stands for its port.
type testPod struct {
	corev1.Pod
	// address is empty if the pod refuses connections.
	address string
	// isUnreachable makes the portforward request fail.
	isUnreachable bool
}

// testCluster is an API server with one Service, shop/web, and the node agent's real
// port forwarding.
type testCluster struct {
	client *client.Client
	// port is the port of the Service. The test holds it, so it is taken locally.
	port Port
	// listed receives a value, if it has room, for each list of pods.
	listed chan struct{}

	mu         sync.Mutex // guards the fields below
	targetPort intstr.IntOrString
	pods       []testPod
}

func startCluster(t *testing.T, pods ...testPod) *testCluster {
	t.Helper()

	taken := listenOnFreePort(t).Addr().(*net.TCPAddr).Port
	cluster := &testCluster{
		port:       Port{Namespace: "shop", Service: "web", Port: int32(taken)},
		listed:     make(chan struct{}, 100),
		targetPort: intstr.FromInt32(podPort),
		pods:       pods,
	}

	mux := http.NewServeMux()
	mux.HandleFunc("GET /api/v1/namespaces/shop/services/web", cluster.serveService)
	mux.HandleFunc("GET /api/v1/namespaces/shop/pods", cluster.servePods)
	mux.HandleFunc("GET /api/v1/namespaces/shop/pods/{name}/portforward", cluster.servePortForward)

	server := httptest.NewUnstartedServer(mux)
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.Close)

	var err error
	cluster.client, err = client.Over(server.URL, server.Client())
	if err != nil {
		t.Fatal(err)
	}
	return cluster
}

func (c *testCluster) setPods(pods ...testPod) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.pods = pods
}

func (c *testCluster) listPods() []testPod {
	c.mu.Lock()
	defer c.mu.Unlock()

	return c.pods
}

func (c *testCluster) setTargetPort(port intstr.IntOrString) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.targetPort = port
}

func (c *testCluster) serveService(w http.ResponseWriter, _ *http.Request) {
	c.mu.Lock()
	port := corev1.ServicePort{Port: c.port.Port, TargetPort: c.targetPort}
	c.mu.Unlock()

	_ = json.NewEncoder(w).Encode(corev1.Service{
		APIVersion: "v1", Kind: "Service",
		Namespace: "shop", Name: "web",
		Spec: corev1.ServiceSpec{Selector: map[string]string{"app": "web"}, Ports: []corev1.ServicePort{port}},
	})
}

func (c *testCluster) servePods(w http.ResponseWriter, r *http.Request) {
	var list corev1.PodList
	if r.URL.Query().Get("labelSelector") == "app=web" {
		for _, pod := range c.listPods() {
			list.Items = append(list.Items, pod.Pod)
		}
	}

	select {
	case c.listed <- struct{}{}:
	default:
	}
	_ = json.NewEncoder(w).Encode(list)
}

func (c *testCluster) servePortForward(w http.ResponseWriter, r *http.Request) {
	pods := c.listPods()
	i := slices.IndexFunc(pods, func(pod testPod) bool { return pod.Name == r.PathValue("name") })
	if i < 0 {
		http.NotFound(w, r)
		return
	}
	pod := pods[i]
	if pod.isUnreachable {
		http.Error(w, "error dialing backend", http.StatusBadGateway)
		return
	}

	stream.Forward(w, r, func(ctx context.Context, port uint16) (net.Conn, error) {
		if port != podPort || pod.address == "" {
			return nil, fmt.Errorf("dial port %d: connection refused", port)
		}
		return new(net.Dialer).DialContext(ctx, "tcp", pod.address)
	})
}

func listenOnFreePort(t *testing.T) net.Listener {
	t.Helper()

	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	return listener
}

// newPod returns a ready pod that refuses connections.
func newPod(name string) testPod {
	var pod testPod
	pod.Namespace = "shop"
	pod.Name = name
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	return pod
}

// startPod returns a ready pod that calls serve for each connection.
func startPod(t *testing.T, name string, serve func(*net.TCPConn)) testPod {
	t.Helper()

	listener := listenOnFreePort(t)
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				serve(conn.(*net.TCPConn))
			}()
		}
	}()

	pod := newPod(name)
	pod.address = listener.Addr().String()
	return pod
}

// startNamedPod returns a pod that reads until EOF, and then answers "NAME:REQUEST".
func startNamedPod(t *testing.T, name string) testPod {
	t.Helper()

	return startPod(t, name, func(conn *net.TCPConn) {
		request, _ := io.ReadAll(conn)
		fmt.Fprintf(conn, "%s:%s", name, request)
	})
}

func startEchoPod(t *testing.T) testPod {
	t.Helper()

	return startPod(t, "echo", func(conn *net.TCPConn) { _, _ = io.Copy(conn, conn) })
}
