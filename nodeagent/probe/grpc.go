package probe

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// grpcPrefix is the size of a message's compression flag and length.
const grpcPrefix = 5

// checkGRPC calls grpc.health.v1.Health/Check. It uses net/http because every
// container start re-executes this binary and would pay for the initialization of
// grpc-go. The request is encoded like a StringValue, the response like an Int32Value.
func checkGRPC(ctx context.Context, a *corev1.GRPCAction, t Target) error {
	address, err := t.address("", intstr.FromInt32(a.Port))
	if err != nil {
		return err
	}
	message, err := proto.Marshal(wrapperspb.String(*cmp.Or(a.Service, new(string))))
	if err != nil {
		return err
	}
	body := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address+"/grpc.health.v1.Health/Check", bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}, "User-Agent": {userAgent}}
	transport := &http.Transport{
		DialContext: t.Dial, Protocols: new(http.Protocols),
		DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: 64 << 10,
	}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if body, err = io.ReadAll(io.LimitReader(resp.Body, maxOutput)); err != nil {
		return err
	}
	trailer := func(name string) string { return cmp.Or(resp.Trailer.Get(name), resp.Header.Get(name)) }
	switch code := trailer("Grpc-Status"); code {
	case "0":
		return parseHealthResponse(body)
	case "":
		return fmt.Errorf("not a gRPC response (HTTP status %d)", resp.StatusCode)
	default:
		return fmt.Errorf("gRPC status %.8s: %.200s", code, trailer("Grpc-Message"))
	}
}

// parseHealthResponse returns nil if the response says SERVING.
func parseHealthResponse(body []byte) error {
	const serving, notServing = 1, 2
	var status wrapperspb.Int32Value
	switch {
	case len(body) < grpcPrefix, body[0] != 0, proto.Unmarshal(body[grpcPrefix:], &status) != nil:
		return errors.New("malformed gRPC health response")
	case status.Value == serving:
		return nil
	case status.Value == notServing:
		return errors.New("gRPC health status is NOT_SERVING")
	}
	return errors.New("gRPC health status is UNKNOWN")
}
