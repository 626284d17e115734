package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/validity"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/sleep"
)

type request struct {
	// isLog marks the one read whose warnings are collected.
	isLog bool

	method, path string
	query        url.Values
	body         []byte
	// stream, if set, writes the body instead, once for each attempt.
	stream func(io.Writer) error
	// accept and content are media types, JSON when empty.
	accept, content string
	// noRetry returns a 429 to the caller.
	noRetry bool
	// repeatable marks a write that is safe to send twice.
	repeatable bool
	// header has further headers.
	header http.Header
	// upgrade has the headers of a WebSocket handshake.
	upgrade http.Header
}

// maxThrottled is how often a request is repeated after a 429.
const maxThrottled = 10

// send returns a 2xx response, whose body the caller closes, or a StatusError.
// A request that got 429 was not processed, so it is safe to repeat.
func (c *Client) send(ctx context.Context, r request) (*http.Response, error) {
	pause := sleep.NewBackoff(100*time.Millisecond, 1600*time.Millisecond)
	for attempt := 0; ; attempt++ {
		resp, err := c.sendToAny(ctx, r)
		if !apierrors.IsTooManyRequests(err) || attempt == maxThrottled || r.noRetry {
			return resp, err
		}
		delay := pause.Next()
		if seconds, ok := apierrors.SuggestsClientDelay(err); ok && seconds > 0 {
			delay = time.Duration(seconds) * time.Second
		}
		if !sleep.For(ctx, delay) {
			return nil, err
		}
	}
}

func (c *Client) sendOnce(ctx context.Context, h *http.Client, server *url.URL, r request) (*http.Response, error) {
	u := *server
	u.Path = strings.TrimSuffix(u.Path, "/") + r.path
	u.RawQuery = r.query.Encode()
	req, err := http.NewRequestWithContext(ctx, r.method, u.String(), bytes.NewReader(r.body))
	if err != nil {
		return nil, apierrors.NewBadRequest(err.Error())
	}
	maps.Copy(req.Header, r.header)
	maps.Copy(req.Header, r.upgrade)
	req.Header.Set("User-Agent", c.agent)
	req.Header.Set("Accept", "application/json")
	if r.accept != "" {
		req.Header.Set("Accept", r.accept)
	}
	if len(r.body) > 0 {
		req.Header.Set("Content-Type", cmp.Or(r.content, "application/json"))
	}
	if r.stream != nil {
		streamBody(req, r.stream)
	}
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	if u := c.impersonated; u != nil {
		req.Header.Set("Impersonate-User", u.Username)
		req.Header["Impersonate-Group"] = u.Groups
	}
	resp, err := h.Do(req)
	if err != nil {
		if wrapped, ok := errors.AsType[*url.Error](err); ok {
			err = wrapped.Err
		}
		return nil, unreachable(ctx, server.Host, validity.Explain(err, c.Certificate()))
	}
	c.servers.learnMembers(server, resp)
	if c.warnings != nil && (r.method != http.MethodGet || r.isLog) {
		headers, _ := utilnet.ParseWarningHeaders(resp.Header.Values("Warning")) // malformed ones are not the API server's
		for _, h := range headers {
			*c.warnings = append(*c.warnings, h.Text)
		}
	}
	if resp.StatusCode < 200 && r.upgrade == nil || resp.StatusCode > 299 {
		defer resp.Body.Close()
		return nil, statusError(resp, r)
	}
	return resp, nil
}

// unreachable says that the server gave no answer, as a StatusError.
func unreachable(ctx context.Context, host string, err error) error {
	if ctx.Err() != nil {
		e := apierrors.NewTimeoutError(fmt.Sprintf("server %s: %v", host, context.Cause(ctx)), 0)
		return &transportError{StatusError: e, cause: ctx.Err()}
	}
	e := apierrors.NewServiceUnavailable(fmt.Sprintf("server %s: %v", host, err))
	return &transportError{StatusError: e, cause: err}
}

// IsCertificateRejected reports whether a request failed because the client
// certificate has expired or is not valid yet.
func IsCertificateRejected(err error) bool { return errors.Is(err, validity.ErrRejected) }

// transportError is a StatusError that remembers what went wrong underneath,
// so that errors.Is(err, context.Canceled) still holds.
type transportError struct {
	*apierrors.StatusError
	cause error
}

// Unwrap returns only the cause: a list would be printed as two errors.
func (e *transportError) Unwrap() error { return e.cause }

// As finds the StatusError.
func (e *transportError) As(target any) bool { return errors.As(e.StatusError, target) }

// statusError reads the Status of a refused request, or makes one when a proxy
// or another program answered.
func statusError(resp *http.Response, r request) error {
	body, _ := io.ReadAll(io.LimitReader(resp.Body, maxError))
	retry, _ := strconv.Atoi(resp.Header.Get("Retry-After"))
	var s metav1.Status
	if json.Unmarshal(body, &s) == nil && s.Kind == "Status" && s.Status == metav1.StatusFailure {
		if s.Code == 0 {
			s.Code = int32(resp.StatusCode)
		}
		if s.Details == nil && retry > 0 {
			s.Details = &metav1.StatusDetails{RetryAfterSeconds: int32(retry)}
		}
		return &apierrors.StatusError{ErrStatus: s}
	}
	text := strings.TrimSpace(string(body))
	if len(text) > 500 {
		text = text[:500]
	}
	return apierrors.NewGenericServerResponse(resp.StatusCode, r.method, schema.GroupResource{}, r.path, text, retry, true)
}

func collection(k api.Kind, namespace string) string {
	p := "/api/" + k.Version
	if k.Group != "" {
		p = "/apis/" + k.Group + "/" + k.Version
	}
	if k.Namespaced && namespace != "" {
		p += "/namespaces/" + namespace
	}
	return p + "/" + k.Resource
}

// resource returns the path of one object in the preferred API version.
func (c *Client) resource(ctx context.Context, key object.Key) (string, error) {
	k, err := c.kindOf(ctx, key.Group, key.Kind)
	if err != nil {
		return "", err
	}
	return buildPath(k, key)
}

// findPath returns the path of one object in its own API version.
func (c *Client) findPath(ctx context.Context, o object.Object) (string, error) {
	k, err := c.findVersion(ctx, o)
	if err != nil {
		return "", err
	}
	return buildPath(k, o.Key())
}

// buildPath rejects names that would leave their segment of the path.
func buildPath(k api.Kind, key object.Key) (string, error) {
	if problems := content.IsPathSegmentName(key.Name); key.Name == "" || len(problems) > 0 {
		return "", apierrors.NewBadRequest(fmt.Sprintf("%q is not a valid %s name", key.Name, key.Kind))
	}
	if problems := content.IsPathSegmentName(key.Namespace); len(problems) > 0 || (k.Namespaced && key.Namespace == "") {
		return "", apierrors.NewBadRequest(fmt.Sprintf("%q is not a valid namespace for a %s", key.Namespace, key.Kind))
	}
	return collection(k, key.Namespace) + "/" + key.Name, nil
}

func selectors(o api.ListOptions) url.Values {
	q := url.Values{}
	if o.LabelSelector != "" {
		q.Set("labelSelector", o.LabelSelector)
	}
	if o.FieldSelector != "" {
		q.Set("fieldSelector", o.FieldSelector)
	}
	return q
}
