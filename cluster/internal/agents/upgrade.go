package agents

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// Upgrade sends an upgrade request to the agent of a node, and returns the connection
// with the agent's 101 response. Any other response is the error. ctx bounds only the
// handshake; the caller closes the connection.
func (a *Agents) Upgrade(ctx context.Context, node string, r *http.Request) (_ net.Conn, _ *http.Response, err error) {
	conn, err := a.Dial(ctx, node)
	if err != nil {
		return nil, nil, err
	}
	defer func() {
		if err != nil {
			_ = conn.Close()
		}
	}()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	r = r.WithContext(ctx)
	r.Host = conn.RemoteAddr().String()
	_ = conn.SetDeadline(time.Now().Add(answerTime))
	if err := r.Write(conn); err != nil {
		return nil, nil, unreachable(node, err)
	}
	reader := bufio.NewReader(conn)
	response, err := http.ReadResponse(reader, r)
	if err != nil {
		return nil, nil, unreachable(node, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusSwitchingProtocols {
		return nil, nil, Refusal(response)
	}
	_ = conn.SetDeadline(time.Time{})
	return upgradedConn{conn, reader}, response, nil
}

// upgradedConn reads what arrived together with the response first.
type upgradedConn struct {
	net.Conn
	reader *bufio.Reader
}

func (c upgradedConn) Read(b []byte) (int, error) { return c.reader.Read(b) }

func (c upgradedConn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// DialPod connects to a TCP port at a pod's IP address through its node. The agent is
// given only the pod's UID, so no other address can be reached.
func (a *Agents) DialPod(ctx context.Context, pod *corev1.Pod, port int32) (net.Conn, error) {
	node := pod.Spec.NodeName
	if _, err := a.address(ctx, node); err != nil { // so that NotFound below is the agent's
		return nil, unreachable(node, err)
	}
	conn, _, err := a.Upgrade(ctx, node, &http.Request{
		Method: http.MethodPost, URL: &url.URL{Path: fmt.Sprintf("/dial/%s/%d", pod.UID, port)},
		Header: http.Header{"Connection": {"Upgrade"}, "Upgrade": {"tcp"}},
	})
	if apierrors.IsNotFound(err) {
		return nil, apierrors.NewServiceUnavailable(fmt.Sprintf("node %s does not support the proxy subresource; upgrade the agent, or use kubectl port-forward", node))
	}
	return conn, err
}
