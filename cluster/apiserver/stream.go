package apiserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/streaming/pkg/httpstream"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/podstate"
)

// The subresources of a pod that take the connection over.
const (
	subExec        = "exec"
	subAttach      = "attach"
	subPortForward = "portforward"
)

// upgrades says whether a request is for one of them.
func (i *requestInfo) upgrades() bool {
	return i.group == "" && i.resource == api.Pod.Resource && (i.sub == subExec || i.sub == subAttach || i.sub == subPortForward)
}

// connect hands a client's connection to the agent of the pod's node, which
// speaks WebSocket or SPDY with it; the server only copies.
func (s *Server) connect(w http.ResponseWriter, r *http.Request, c *call) error {
	if r.Method != http.MethodGet && r.Method != http.MethodPost {
		return noSuchMethod(c.info)
	}
	if !httpstream.IsUpgradeRequest(r) || r.Header.Get("Upgrade") == "" || r.ProtoMajor != 1 {
		return apierrors.NewBadRequest("Upgrade request required: use WebSocket or SPDY/3.1 over HTTP/1.1")
	}
	pod, err := getTyped[corev1.Pod](r.Context(), s.client(c), api.Pod.Key(c.info.namespace, c.info.name))
	if err != nil {
		return err
	}
	if podstate.Ended(pod) {
		return apierrors.NewBadRequest(fmt.Sprintf("cannot %s into a container in a completed pod; current phase is %s", c.info.sub, pod.Status.Phase))
	}
	path := map[string]string{subExec: "/exec/", subAttach: "/attach/", subPortForward: "/portForward/"}[c.info.sub] + pod.Namespace + "/" + pod.Name
	if c.info.sub != subPortForward {
		container, err := containerOf(pod, c.info.query.Get("container"))
		if err != nil {
			return err
		}
		path += "/" + container
	}
	node, err := nodeOf(pod)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(s.stopping, cancel)()
	return s.splice(ctx, w, r, node, path)
}

// splice asks the agent for an upgraded connection and joins it to the
// client's. Once the client's is taken over there is nobody to tell of errors.
func (s *Server) splice(ctx context.Context, w http.ResponseWriter, r *http.Request, node, path string) error {
	out := &http.Request{Method: r.Method, URL: &url.URL{Path: path, RawQuery: r.URL.RawQuery}, Header: http.Header{}}
	for name, values := range r.Header {
		if name == "Upgrade" || name == "Connection" || name == "X-Stream-Protocol-Version" || strings.HasPrefix(name, "Sec-Websocket-") {
			out.Header[name] = values
		}
	}
	agent, resp, err := s.agents.Upgrade(ctx, node, out)
	if err != nil {
		return err
	}
	defer agent.Close()
	defer context.AfterFunc(ctx, func() { _ = agent.Close() })()
	client, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return apierrors.NewInternalError(fmt.Errorf("hijack connection: %w", err))
	}
	defer client.Close()
	defer context.AfterFunc(ctx, func() { _ = client.Close() })()
	_ = client.SetDeadline(time.Time{})
	callOf(r).record.start(resp.StatusCode)
	if err := writeHead(client, resp); err != nil {
		return nil
	}
	s.copyBoth(client, buffered, agent, agent)
	return nil
}

// writeHead writes the head of an answer; its body follows by itself.
func writeHead(w io.Writer, resp *http.Response) error {
	if _, err := fmt.Fprintf(w, "HTTP/1.1 %s\r\n", resp.Status); err != nil {
		return err
	}
	if err := resp.Header.Write(w); err != nil {
		return err
	}
	_, err := io.WriteString(w, "\r\n")
	return err
}

// lingerTime is how long one side may take to end after the other.
const lingerTime = time.Second

// copyBoth copies until both sides have ended. Each hears of the other's end, and all
// that it said before.
func (s *Server) copyBoth(client net.Conn, fromClient io.Reader, agent net.Conn, fromAgent io.Reader) {
	copyTo := func(to net.Conn, from io.Reader) {
		if _, err := io.Copy(to, from); err != nil && !errors.Is(err, net.ErrClosed) {
			s.o.Logger.Debug("pod connection closed", "error", err.Error())
		}
		if half, ok := to.(interface{ CloseWrite() error }); ok {
			_ = half.CloseWrite()
		}
		_ = to.SetReadDeadline(time.Now().Add(lingerTime))
		_, _ = io.Copy(io.Discard, from)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		copyTo(agent, fromClient)
	}()
	copyTo(client, fromAgent)
	<-done
}
