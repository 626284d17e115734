package apiserver

import (
	"bytes"
	"cmp"
	"compress/flate"
	"compress/gzip"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/proxy"

	"github.com/writ-dev/writ/cluster/api"
)

const (
	subProxy = "proxy"
	// maxProxiedPage bounds an HTML page, which is held in memory to rewrite its links.
	maxProxiedPage   = 4 << 20
	maxProxiedHeader = 1 << 20
)

// proxyMethods excludes made-up methods, which would be authorized as the verb of that name.
var proxyMethods = []string{http.MethodDelete, http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodPatch, http.MethodPost, http.MethodPut}

// proxies reports whether a request is for pods/proxy or services/proxy.
func (i *requestInfo) proxies() bool {
	sub, _, _ := strings.Cut(i.sub, "/")
	return sub == subProxy && i.group == "" && (i.resource == api.Pod.Resource || i.resource == api.Service.Resource)
}

// serveProxy forwards a request to a pod, or to a pod of a Service.
func (s *Server) serveProxy(w http.ResponseWriter, r *http.Request, c *call, k api.Kind) error {
	prefix := fmt.Sprintf("/api/v1/namespaces/%s/%s/%s/%s", c.info.namespace, k.Resource, c.info.name, subProxy)
	path, ok := strings.CutPrefix(r.URL.Path, prefix)
	if !ok {
		return noSuchPath(r)
	}
	if !slices.Contains(proxyMethods, r.Method) {
		return noSuchMethod(c.info)
	}
	scheme, name, port, ok := utilnet.SplitSchemeNamePort(c.info.name)
	if !ok {
		return apierrors.NewBadRequest(fmt.Sprintf("invalid proxy target %q; use NAME, NAME:PORT, http:NAME:PORT or https:NAME:PORT", c.info.name))
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(s.stopping, cancel)()
	target, err := s.resolveProxyTarget(ctx, k.Key(c.info.namespace, name), scheme, port)
	if err != nil {
		return err
	}
	if path == "" && r.Header.Get("Upgrade") == "" && (r.Method == http.MethodGet || r.Method == http.MethodHead) {
		// Relative links need the trailing slash.
		w.Header().Set("Location", (&url.URL{Path: prefix + "/", RawQuery: r.URL.RawQuery}).String())
		w.WriteHeader(http.StatusMovedPermanently)
		return nil
	}
	c.record.annotate("writ.dev/proxy-target", fmt.Sprintf("%s:%d", target.pod.Name, target.port))
	conn, err := s.agents.DialPod(ctx, target.pod, target.port)
	if err != nil {
		return err
	}
	defer conn.Close()
	reverse := httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL = &url.URL{
				Scheme: cmp.Or(scheme, "http"), Host: net.JoinHostPort(target.pod.Status.PodIP, strconv.Itoa(int(target.port))),
				Path: path, RawPath: strings.TrimPrefix(r.URL.RawPath, prefix), RawQuery: r.URL.RawQuery,
			}
			p.Out.Trailer = nil
			removeCredentials(p.Out.Header)
			p.SetXForwarded()
		},
		Transport: &proxy.Transport{PathPrepend: prefix, RoundTripper: podTransport{conn}},
		ModifyResponse: func(response *http.Response) error {
			maps.DeleteFunc(response.Header, func(name string, _ []string) bool { return isInternalHeader(name) })
			if response.StatusCode == http.StatusSwitchingProtocols {
				c.record.start(response.StatusCode)
			}
			return nil
		},
		ErrorHandler:  func(_ http.ResponseWriter, _ *http.Request, failure error) { err = failure },
		ErrorLog:      slog.NewLogLogger(s.o.Logger.Handler(), slog.LevelDebug),
		FlushInterval: -1,
	}
	reverse.ServeHTTP(w, r.WithContext(ctx))
	return err
}

// isInternalHeader reports whether Writ's servers or clients act on a header.
func isInternalHeader(name string) bool {
	return name == auditHeader || strings.HasPrefix(name, "Writ-")
}

// removeCredentials removes the headers that identify a caller to an API server.
func removeCredentials(h http.Header) {
	maps.DeleteFunc(h, func(name string, _ []string) bool {
		return name == "Authorization" || name == "Proxy-Authorization" || isInternalHeader(name) ||
			strings.HasPrefix(name, "Impersonate-") || strings.HasPrefix(name, "X-Remote-")
	})
	// Browsers send their bearer token as a WebSocket protocol.
	protocols := slices.DeleteFunc(listWebSocketProtocols(h), func(p string) bool { return strings.HasPrefix(p, "base64url.bearer.authorization.k8s.io.") })
	if h.Del(webSocketProtocolHeader); len(protocols) > 0 {
		h.Set(webSocketProtocolHeader, strings.Join(protocols, ", "))
	}
}

// podTransport sends one request over a connection to a pod. It can dial nothing else.
type podTransport struct{ conn net.Conn }

func (t podTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	transport := http.Transport{
		DialContext: func(context.Context, string, string) (net.Conn, error) { return t.conn, nil },
		// As in Kubernetes: no authority is known for the certificates of pods.
		TLSClientConfig:     &tls.Config{InsecureSkipVerify: true},
		TLSHandshakeTimeout: requestTime, MaxResponseHeaderBytes: maxProxiedHeader, DisableKeepAlives: true, DisableCompression: true,
	}
	response, err := transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	switch mediaType, _, _ := strings.Cut(response.Header.Get("Content-Type"), ";"); {
	case response.StatusCode == http.StatusSwitchingProtocols:
		response.Header.Del("Content-Type") // or the stream might be read as a page
	case strings.TrimSpace(mediaType) == "text/html":
		if err := bufferPage(response); err != nil {
			return nil, err
		}
	}
	return response, nil
}

// bufferPage decompresses a page within maxProxiedPage, because proxy.Transport would
// do so without a limit.
func bufferPage(response *http.Response) (err error) {
	body := response.Body
	var page io.Reader = body
	switch encoding := response.Header.Get("Content-Encoding"); {
	case body == http.NoBody || encoding == "":
	case encoding == "gzip":
		page, err = gzip.NewReader(body)
	case encoding == "deflate":
		page = flate.NewReader(body)
	default:
		return nil // passed on as it is
	}
	defer body.Close()
	var text []byte
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(page, maxProxiedPage+1))
	}
	if err != nil {
		return fmt.Errorf("read HTML page: %w", err)
	}
	if len(text) > maxProxiedPage {
		return fmt.Errorf("an HTML page above %d MiB is too large to rewrite its links; use kubectl port-forward", maxProxiedPage>>20)
	}
	response.Header.Del("Content-Encoding")
	response.Header.Del("Content-Length")
	response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(text)), int64(len(text))
	return nil
}
