package probe

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	corev1 "k8s.io/api/core/v1"
)

func TestGRPC(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, status := grpc.NewServer(), health.NewServer()
	status.SetServingStatus("down", healthpb.HealthCheckResponse_NOT_SERVING)
	status.SetServingStatus("unsure", healthpb.HealthCheckResponse_UNKNOWN)
	healthpb.RegisterHealthServer(server, status)
	go server.Serve(l)
	defer server.Stop()
	for service, want := range map[string]string{"": "<nil>", "down": "NOT_SERVING", "unsure": "UNKNOWN", "absent": "status NotFound: unknown service"} {
		p := &corev1.Probe{TimeoutSeconds: 60}
		p.GRPC = &corev1.GRPCAction{Port: int32(l.Addr().(*net.TCPAddr).Port), Service: &service}
		if err := Check(t.Context(), p, Target{IP: "127.0.0.1", Dial: new(net.Dialer).DialContext}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("service %q: got %v, want %s", service, err, want)
		}
	}
}

func TestGRPCTimeout(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	p := &corev1.Probe{}
	p.GRPC = &corev1.GRPCAction{Port: int32(l.Addr().(*net.TCPAddr).Port)}
	if err := Check(t.Context(), p, Target{IP: "127.0.0.1", Dial: new(net.Dialer).DialContext}); fmt.Sprint(err) != "timed out after 1s" {
		t.Errorf("got %v, want a timeout", err)
	}
}
