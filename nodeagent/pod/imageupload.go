package pod

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// ImageSource has the images that are uploaded to the cluster. It answers only for
// the namespace of the pod, which must be on this node and name the digest.
type ImageSource interface {
	PodImageStatus(ctx context.Context, pod *corev1.Pod, digest string) (api.ImageStatus, error)
	OpenPodImage(ctx context.Context, pod *corev1.Pod, digest string) (io.ReadCloser, error)
}

const uploadRemedy = "run `writ apply` on its project, which uploads the image to each namespace that uses it"

// errNotUploaded means that a registry may still have the image.
var errNotUploaded = errors.New("the image is not an upload of this namespace")

// fetchUpload makes an image ready to run if the pod's namespace has uploaded it. The
// cluster is asked even if the node has a copy, which may be another namespace's.
func (w *Worker) fetchUpload(ctx context.Context, ref string) (runtime.ImageInfo, error) {
	importer, ok := w.o.Runtime.(runtime.Importer)
	digest := api.UploadDigest(ref)
	if !ok || w.o.Images == nil || digest == "" {
		return runtime.ImageInfo{}, errNotUploaded
	}
	fail := func(err error) (runtime.ImageInfo, error) {
		return runtime.ImageInfo{}, waitError{fmt.Errorf("fetch image %s from the cluster: %w", ref, err), reasonPullError, eventFailed}
	}
	if _, allowed := w.uploads.Load(digest); !allowed {
		switch status, err := w.o.Images.PodImageStatus(ctx, w.pod, digest); {
		case err != nil:
			return fail(err)
		case status.Built:
			return fail(fmt.Errorf("it was built by Writ, but namespace %s has no upload of it; %s", w.pod.Namespace, uploadRemedy))
		case !status.Present:
			return runtime.ImageInfo{}, errNotUploaded
		}
	}
	begun, fetched := w.o.Now(), false
	info, err := importer.ImportImage(ctx, ref, func(ctx context.Context) (io.ReadCloser, error) {
		fetched = true
		return w.o.Images.OpenPodImage(ctx, w.pod, digest)
	})
	if err != nil {
		return fail(err)
	}
	w.uploads.Store(digest, true)
	if fetched {
		w.o.Event(corev1.EventTypeNormal, "Pulled", fmt.Sprintf("Fetched image %q from the cluster in %v", ref, w.o.Now().Sub(begun).Round(time.Millisecond)))
	}
	return info, nil
}

// adoptUpload lets an adopted container restart while the servers are unreachable.
func (w *Worker) adoptUpload(info runtime.ImageInfo) {
	if info.Uploaded {
		w.uploads.Store(info.RepoDigest, true)
	}
}
