package apiserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/internal/imagestore"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/internal/imagearchive"
)

// maxUpload bounds the body of an upload: the blobs, the manifest and the tar headers.
const maxUpload = imagearchive.MaxBytes + 8<<20

var imagesResource = schema.GroupResource{Group: api.Group, Resource: api.ResourceImages}

// imageRoutes serves api.PathImages. Each handler authorizes its request.
type imageRoutes struct {
	*Server
	store     *imagestore.Store
	replicate func(context.Context, imagestore.File) []string
}

// ServeImages adds the routes for uploaded images, before Serve. replicate copies a new
// upload to the other servers, and returns warnings.
func (s *Server) ServeImages(store *imagestore.Store, replicate func(context.Context, imagestore.File) []string) {
	routes, path := imageRoutes{s, store, replicate}, api.PathImages+"{namespace}/{digest}"
	for pattern, serve := range map[string]func(http.ResponseWriter, *http.Request, string, string) error{
		"GET " + path: routes.serveStatus, "PUT " + path: routes.receiveUpload, "GET " + path + "/archive": routes.serveArchive,
	} {
		s.addRoute(Route{Pattern: pattern, Serve: func(w http.ResponseWriter, r *http.Request) error {
			defer within(w, api.ImageTransferTimeout).end()
			return explainImageError(serve(w, r, r.PathValue("namespace"), r.PathValue("digest")))
		}})
	}
}

func (i *requestInfo) transfersImage() bool { return strings.HasPrefix(i.path, api.PathImages) }

func explainImageError(err error) error {
	switch {
	case errors.Is(err, imagestore.ErrInvalidName):
		return apierrors.NewBadRequest(err.Error())
	case errors.Is(err, imagearchive.ErrInvalid):
		return apierrors.NewBadRequest(err.Error() + "; nothing was stored: remove the image with 'writ image rm', and apply again")
	case errors.Is(err, imagearchive.ErrTooLarge):
		return apierrors.NewRequestEntityTooLargeError(err.Error() + "; name a registry in writ.yaml")
	case errors.Is(err, imagestore.ErrDiskFull):
		return registry.NewNoSpaceError(err)
	}
	return err
}

func (s imageRoutes) authorizeUser(r *http.Request, verb, namespace, digest string) error {
	c := callOf(r)
	return s.allowed(c.user, auth.Attributes{Verb: verb, Group: api.Group, Resource: api.ResourceImages, Namespace: namespace, Name: digest}, c.record)
}

// authorizeNode admits the node of a pod of the namespace that names the digest, and
// the node that the pod is about to move to.
func (s imageRoutes) authorizeNode(r *http.Request, namespace, digest string) error {
	c, query := callOf(r), r.URL.Query()
	decision := auth.Decision{Reason: "only the node of a pod that names an image may fetch it"}
	if o, err := s.o.Registry.As(registry.System).Get(r.Context(), api.Pod.Key(namespace, query.Get("pod"))); err == nil && c.user.Node() != "" {
		pod, err := api.Decode[corev1.Pod](o)
		decision.Allowed = err == nil && s.isDestinedFor(r.Context(), pod, c.user.Node()) && string(pod.UID) == query.Get("uid") &&
			slices.ContainsFunc(slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers), func(c corev1.Container) bool { return api.UploadDigest(c.Image) == digest })
	}
	if c.record.decided(decision); !decision.Allowed {
		return apierrors.NewForbidden(imagesResource, digest, errText(decision.Reason))
	}
	return nil
}

// isDestinedFor reports whether a pod is on the node, or one of its volumes is moving there.
func (s imageRoutes) isDestinedFor(ctx context.Context, pod *corev1.Pod, node string) bool {
	if pod.Spec.NodeName == node {
		return true
	}

	volumes, err := s.o.Registry.As(registry.System).List(ctx, api.PersistentVolume, api.ListOptions{})
	if err != nil {
		return false
	}
	for _, o := range volumes.Items {
		v, err := api.Decode[corev1.PersistentVolume](o)
		if err == nil && volume.MoveTarget(v) == node && volume.IsUsedBy(v, pod) {
			return true
		}
	}
	return false
}

func (s imageRoutes) serveStatus(w http.ResponseWriter, r *http.Request, namespace, digest string) (err error) {
	forPod := r.URL.Query().Has("pod")
	if forPod {
		err = s.authorizeNode(r, namespace, digest)
	} else {
		err = s.authorizeUser(r, "get", namespace, digest)
	}
	if err != nil {
		return err
	}
	f, err := s.store.Find(r.Context(), namespace, digest)
	if err == nil && !forPod { // so that an apply replaces a damaged file
		var file io.Closer
		if file, err = s.store.Open(f); err == nil {
			err = file.Close()
		}
	}
	status := api.ImageStatus{Present: err == nil}
	if errors.Is(err, fs.ErrNotExist) {
		status.Built, err = s.store.IsBuilt(r.Context(), namespace, digest)
	}
	if err == nil {
		s.sendValue(w, r, http.StatusOK, status)
	}
	return err
}

func (s imageRoutes) receiveUpload(w http.ResponseWriter, r *http.Request, namespace, digest string) error {
	if err := s.authorizeUser(r, "update", namespace, digest); err != nil {
		return err
	}
	f, err := s.store.NameUpload(r.Context(), namespace, digest)
	if err == nil {
		err = s.store.Write(f, r.Body)
	}
	if err != nil {
		return err
	}
	s.sendValue(w, r, http.StatusOK, api.ImageStatus{Present: true, Warnings: s.replicate(r.Context(), f)})
	return nil
}

func (s imageRoutes) serveArchive(w http.ResponseWriter, r *http.Request, namespace, digest string) error {
	if err := s.authorizeNode(r, namespace, digest); err != nil {
		return err
	}
	var file io.ReadCloser
	f, err := s.store.Find(r.Context(), namespace, digest)
	if err == nil {
		file, err = s.store.Open(f)
	}
	if errors.Is(err, fs.ErrNotExist) {
		missing := apierrors.NewNotFound(imagesResource, digest)
		missing.ErrStatus.Message = fmt.Sprintf("namespace %s has no intact upload of it; run 'writ apply' on its project", namespace)
		return missing
	} else if err != nil {
		return err
	}
	defer file.Close()
	w.Header().Set("Content-Type", "application/octet-stream")
	_, _ = io.Copy(w, file) // the node finds it truncated
	return nil
}
