package run

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/api"
)

// mountClient answers commands with fixed output, by the name of the program.
type mountClient struct {
	api.Client
	output map[string]string
}

func (c mountClient) ReadOutput(_ context.Context, _, _, _ string, command ...string) ([]byte, error) {
	return []byte(c.output[command[0]]), nil
}

func TestDeliveryWaitsForRemovedFile(t *testing.T) {
	pod := &corev1.Pod{
		Spec: corev1.PodSpec{
			Containers: []corev1.Container{{Name: "c", VolumeMounts: []corev1.VolumeMount{{Name: "v", MountPath: "/etc/web"}}}},
			Volumes:    []corev1.Volume{{Name: "v"}},
		},
		Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{Name: "c", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}},
	}
	pod.Spec.Volumes[0].ConfigMap = &corev1.ConfigMapVolumeSource{Name: "web"}
	configs := map[string]*corev1.ConfigMap{"web": {Data: map[string]string{"kept": "1"}}}

	for listing, want := range map[string]bool{"kept\nremoved\n": false, "kept\n": true} {
		r := &deliverStep{session: New(mountClient{output: map[string]string{"cat": "1", "ls": listing}}, &plan.Plan{}, Options{}).session}
		done, err := r.compareFiles(t.Context(), &delivery{pod: pod, mounts: manifest.ListConfigMounts(&pod.Spec)}, configs)
		if done != want || err != nil {
			t.Errorf("with the files %q: got %t and %v, want %t", listing, done, err, want)
		}
	}
}
