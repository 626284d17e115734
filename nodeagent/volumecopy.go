package nodeagent

import (
	"context"
	"io"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/nodeagent/internal/localvolume"
	"github.com/writ-dev/writ/nodeagent/pod"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// newCopier connects the copying of volumes to the node's pods.
func (a *agent) newCopier() *localvolume.Copier {
	return a.volumes.NewCopier(localvolume.Host{
		ListPods: a.pods.listActive, Pause: a.pods.pause, Measure: sumDiskUsage, ReadSpareBytes: readSpareBytes,
		Exec: func(ctx context.Context, containerID string, argv []string, stdout, stderr io.Writer) (int, error) {
			streams := runtime.Streams{Stdout: stdout, Stderr: stderr}
			return a.o.Runtime.Exec(ctx, strings.TrimPrefix(containerID, pod.IDPrefix), runtime.ExecConfig{Argv: argv, Streams: streams})
		},
	})
}

// listActive returns the pods that may have containers. It waits for the first list,
// since adopted pods run before they are known.
func (s *podSet) listActive(ctx context.Context) (pods []*corev1.Pod, _ error) {
	if err := s.a.programs.settle(ctx); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range s.pods {
		if h.isActive() {
			pods = append(pods, h.pod)
		}
	}
	return pods, nil
}

func (s *podSet) pause(ctx context.Context, p *corev1.Pod) (resume func() error, _ error) {
	s.mu.Lock()
	h := s.pods[string(p.UID)]
	s.mu.Unlock()
	if h == nil {
		return func() error { return nil }, nil
	}
	return h.worker.Pause(ctx)
}
