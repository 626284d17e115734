package pod

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// ensureImage makes a container's image ready to run. On a full disk it frees
// unused images and tries once more.
func (w *Worker) ensureImage(ctx context.Context, c *container, ref string) (runtime.ImageInfo, error) {
	info, err := w.applyPullPolicy(ctx, c, ref)
	if !errors.Is(err, runtime.ErrDiskFull) || w.o.FreeImages == nil {
		return info, err
	}
	removed := w.o.FreeImages(ctx)
	if removed == 0 {
		return info, err
	}
	w.o.Event(corev1.EventTypeWarning, "ImagesRemoved", fmt.Sprintf("The disk is full: removed %d unused pulled image(s) to make room for %q", removed, ref))
	return w.applyPullPolicy(ctx, c, ref)
}

// applyPullPolicy applies a container's imagePullPolicy. A built or loaded image is
// never replaced by a pull, and an upload arrives under any policy.
func (w *Worker) applyPullPolicy(ctx context.Context, c *container, ref string) (runtime.ImageInfo, error) {
	policy := c.spec.ImagePullPolicy
	info, err := w.o.Runtime.Image(ctx, ref)
	absent := errors.Is(err, runtime.ErrImageNotFound)
	if absent || info.Uploaded {
		if info, err = w.fetchUpload(ctx, ref); !errors.Is(err, errNotUploaded) {
			return info, err
		}
		absent = true // another namespace's upload counts as absent
	}
	switch {
	case errors.Is(err, runtime.ErrInvalidImageName):
		return info, waitError{err, reasonInvalidImage, eventFailed}
	case err != nil && !absent:
		return info, waitError{err, reasonCreateError, eventFailed}
	case w.engine != nil && (absent && policy != corev1.PullNever || info.Pulled && policy == corev1.PullAlways):
		return w.pullImage(ctx, c, ref)
	case absent:
		why := "imagePullPolicy is Never"
		if w.engine == nil {
			why = "its runtime cannot pull"
		}
		err = fmt.Errorf("image %q is not in this node's store and %s; add it with `writ image build`, `writ image load` or `writ image pull`", ref, why)
		return info, waitError{err, reasonNoImage, reasonNoImage}
	}
	return info, nil
}

// pullImage pulls, and shows the progress in the container's waiting message.
func (w *Worker) pullImage(ctx context.Context, c *container, ref string) (runtime.ImageInfo, error) {
	begun := w.o.Now()
	w.o.Event(corev1.EventTypeNormal, "Pulling", fmt.Sprintf("Pulling image %q", ref))
	w.send(func(m *machine) {
		if c.failures == 0 { // a retry keeps showing the last error
			m.setProgress(c, "pulling "+ref)
		}
	})
	secrets, skipped := w.readPullSecrets(ctx)
	for _, err := range skipped {
		w.o.Event(corev1.EventTypeWarning, "FailedToRetrieveImagePullSecret", err.Error())
	}
	info, err := w.engine.PullImage(ctx, ref, runtime.PullConfig{Secrets: secrets, Progress: func(done, total int64) {
		// Each change is a status write, so report tenths. The figures come before
		// the name, which a narrow display may cut off.
		message := fmt.Sprintf("pulling (%d%% of %.1f MB) %s", 10*done/max(1, total)*10, float64(total)/1e6, ref)
		w.send(func(m *machine) { m.setProgress(c, message) })
	}})
	if err != nil {
		for _, cause := range skipped {
			err = fmt.Errorf("%w; %w", err, cause)
		}
		if api.UploadDigest(ref) != "" {
			err = fmt.Errorf("%w; if Writ built this image, %s", err, uploadRemedy)
		}
		return info, waitError{err, reasonPullError, eventFailed}
	}
	w.send(func(m *machine) { m.setProgress(c, "") })
	w.o.Event(corev1.EventTypeNormal, "Pulled", fmt.Sprintf("Successfully pulled image %q in %v", ref, w.o.Now().Sub(begun).Round(time.Millisecond)))
	return info, nil
}

// readPullSecrets returns the pod's imagePullSecrets, or its ServiceAccount's if
// it names none. An unusable one is skipped, because the image may be public.
func (w *Worker) readPullSecrets(ctx context.Context) (secrets []runtime.PullSecret, skipped []error) {
	refs := slices.DeleteFunc(slices.Clone(w.pod.Spec.ImagePullSecrets), func(r corev1.LocalObjectReference) bool { return r.Name == "" })
	if len(refs) == 0 && w.o.ServiceAccount != nil {
		if account, err := w.o.ServiceAccount(ctx, w.accountName()); err == nil {
			refs = account.ImagePullSecrets
		} else if !apierrors.IsNotFound(err) {
			skipped = append(skipped, fmt.Errorf("imagePullSecrets: get ServiceAccount: %w", err))
		}
	}
	for _, ref := range refs {
		data, err := w.secretData(ctx, ref.Name, false)
		config := cmp.Or(data[corev1.DockerConfigJsonKey], data[corev1.DockerConfigKey])
		if err == nil && config == "" {
			err = fmt.Errorf("secret %s has no key %q", ref.Name, corev1.DockerConfigJsonKey)
		}
		if err != nil {
			skipped = append(skipped, fmt.Errorf("imagePullSecrets: %w", err))
			continue
		}
		secrets = append(secrets, runtime.PullSecret{Name: ref.Name, Data: []byte(config)})
	}
	return secrets, skipped
}
