package client

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// ImageStatus reports whether an image has been uploaded to a namespace.
func (c *Client) ImageStatus(ctx context.Context, namespace, digest string) (api.ImageStatus, error) {
	return c.callImage(ctx, request{method: http.MethodGet, path: api.PathImages + namespace + "/" + digest})
}

// UploadImage uploads an image to a namespace. It calls export once for each attempt,
// to write the image's archive.
func (c *Client) UploadImage(ctx context.Context, namespace, digest string, export func(io.Writer) error) (api.ImageStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, api.ImageTransferTimeout+time.Minute)
	defer cancel()
	return c.callImage(ctx, request{method: http.MethodPut, path: api.PathImages + namespace + "/" + digest, stream: export, repeatable: true})
}

// PodImageStatus is like [Client.ImageStatus], for a client that is authenticated as
// the node of a pod that uses the image.
func (c *Client) PodImageStatus(ctx context.Context, pod *corev1.Pod, digest string) (api.ImageStatus, error) {
	return c.callImage(ctx, newPodImageRequest(pod, digest))
}

// OpenPodImage downloads the archive of an uploaded image. The client must be
// authenticated as the node of a pod that uses the image. The caller must close the
// result.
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
