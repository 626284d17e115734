package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
)

// ImageStatus reports whether a namespace has uploaded an image. The error is
// errors.ErrUnsupported if the server is of a release that stores no images.
func (c *Client) ImageStatus(ctx context.Context, namespace, digest string) (api.ImageStatus, error) {
	return c.callImage(ctx, request{method: http.MethodGet, path: api.PathImages + namespace + "/" + digest})
}

// UploadImage stores an image for a namespace. export writes its upload archive, once
// for each attempt.
func (c *Client) UploadImage(ctx context.Context, namespace, digest string, export func(io.Writer) error) (api.ImageStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, api.ImageTransferTimeout+time.Minute)
	defer cancel()
	return c.callImage(ctx, request{method: http.MethodPut, path: api.PathImages + namespace + "/" + digest, stream: export, repeatable: true})
}

// PodImageStatus is ImageStatus for the node of a pod that names the digest.
func (c *Client) PodImageStatus(ctx context.Context, pod *corev1.Pod, digest string) (api.ImageStatus, error) {
	return c.callImage(ctx, newPodImageRequest(pod, digest))
}

// OpenPodImage streams an upload archive to the node of a pod that names the digest.
func (c *Client) OpenPodImage(ctx context.Context, pod *corev1.Pod, digest string) (io.ReadCloser, error) {
	resp, err := c.send(ctx, newPodImageRequest(pod, digest+"/archive"))
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

func newPodImageRequest(pod *corev1.Pod, path string) request {
	return request{method: http.MethodGet, path: api.PathImages + pod.Namespace + "/" + path, query: url.Values{"pod": {pod.Name}, "uid": {string(pod.UID)}}}
}

func (c *Client) callImage(ctx context.Context, r request) (status api.ImageStatus, err error) {
	err = c.call(ctx, r, maxError, &status)
	// A server without the route refuses the path, not the resource.
	if refusal, ok := errors.AsType[*apierrors.StatusError](err); ok && (apierrors.IsNotFound(err) || apierrors.IsForbidden(err)) {
		if details := refusal.ErrStatus.Details; details == nil || details.Kind != api.ResourceImages {
			return status, fmt.Errorf("%s stores no images: %w", c.base.Host, errors.ErrUnsupported)
		}
	}
	return status, err
}

// streamBody makes write produce the body of a request. It ends when the transport
// closes the body.
func streamBody(req *http.Request, write func(io.Writer) error) {
	r, w := io.Pipe()
	go func() { w.CloseWithError(write(w)) }()
	req.Body, req.GetBody, req.ContentLength = r, nil, -1
	req.Header.Set("Content-Type", "application/octet-stream")
}
