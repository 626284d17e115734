package probe

import (
	"cmp"
	"context"
	"fmt"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// checkGRPC calls grpc.health.v1.Health/Check on a new connection.
func checkGRPC(ctx context.Context, a *corev1.GRPCAction, t Target) error {
	address, err := t.address("", intstr.FromInt32(a.Port))
	if err != nil {
		return err
	}
	conn, err := grpc.NewClient("passthrough:///"+address,
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return t.Dial(ctx, "tcp", address) }),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithUserAgent(userAgent), grpc.WithMaxHeaderListSize(64<<10))
	if err != nil {
		return err
	}
	defer conn.Close()
	request := &healthpb.HealthCheckRequest{Service: *cmp.Or(a.Service, new(string))}
	response, err := healthpb.NewHealthClient(conn).Check(ctx, request, grpc.MaxCallRecvMsgSize(maxOutput))
	switch s := status.Convert(err); {
	case err != nil && ctx.Err() != nil:
		return ctx.Err()
	case s.Code() != codes.OK:
		return fmt.Errorf("gRPC status %s: %.200s", s.Code(), s.Message())
	case response.Status != healthpb.HealthCheckResponse_SERVING:
		return fmt.Errorf("gRPC health status is %s", response.Status)
	}
	return nil
}
