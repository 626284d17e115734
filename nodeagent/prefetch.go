package nodeagent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/nodeagent/pod"
)

const maxPrefetchBytes = 16 << 20

// servePrefetch prepares the node for a pod whose volume is to move here.
func (a *agent) servePrefetch(w http.ResponseWriter, r *http.Request) {
	var request volume.Prefetch
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxPrefetchBytes)).Decode(&request)
	if err != nil || request.Pod == nil {
		http.Error(w, "the request must be a JSON object with a pod", http.StatusBadRequest)
		return
	}

	if err := a.prefetchImages(r.Context(), request); err != nil {
		http.Error(w, err.Error(), http.StatusUnprocessableEntity)
	}
}

func (a *agent) prefetchImages(ctx context.Context, request volume.Prefetch) error {
	if daemon, ok := a.o.Runtime.(pinger); ok {
		ctx, cancel := context.WithTimeout(ctx, runtimePingTimeout)
		defer cancel()
		if err := daemon.Ping(ctx); err != nil {
			return fmt.Errorf("the container runtime does not answer: %w", err)
		}
	}

	images, _ := a.o.Client.(pod.ImageSource)
	return pod.FetchImages(ctx, pod.Options{
		Pod: request.Pod, Runtime: a.o.Runtime, Images: images,
		Secret: func(_ context.Context, name string) (*corev1.Secret, error) {
			if secret := request.PullSecrets[name]; secret != nil {
				return secret, nil
			}
			return nil, errors.New("not found")
		},
		Event: func(_, reason, message string) {
			a.log.Info("prefetch image", "reason", reason, "message", message)
		},
	})
}
