package pod

import (
	"context"
	"slices"
)

// FetchImages gets the images of a pod as its start would, and runs nothing. It needs
// only the options Pod, Runtime, Images, Secret and Event.
func FetchImages(ctx context.Context, o Options) error {
	w := New(o)
	w.closed = true // nothing reads the progress

	for _, spec := range slices.Concat(o.Pod.Spec.InitContainers, o.Pod.Spec.Containers) {
		if _, err := w.ensureImage(ctx, &container{spec: &spec}, spec.Image); err != nil {
			return err
		}
	}
	return nil
}
