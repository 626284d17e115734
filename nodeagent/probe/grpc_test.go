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
	for service, want := range map[string]string{"": "<nil>", "down": "NOT_SERVING", "unsure": "UNKNOWN", "absent": "status 5: unknown service"} {
		p := &corev1.Probe{TimeoutSeconds: 60}
		p.GRPC = &corev1.GRPCAction{Port: int32(l.Addr().(*net.TCPAddr).Port), Service: &service}
		if err := Check(t.Context(), p, Target{IP: "127.0.0.1", Dial: new(net.Dialer).DialContext}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("service %q: got %v, want %s", service, err, want)
		}
	}
}

func FuzzParseHealthResponse(f *testing.F) {
	f.Add([]byte{0, 0, 0, 0, 2, 8, 1})
	f.Fuzz(func(t *testing.T, body []byte) {
		if parseHealthResponse(body) == nil && len(body) < grpcPrefix+2 {
			t.Errorf("%x is too short to say SERVING", body)
		}
	})
}
