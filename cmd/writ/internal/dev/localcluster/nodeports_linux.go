package localcluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/published"
)

// nodePorts chooses node ports that are free on this machine, and the same as in the last run.
type nodePorts struct {
	memory *published.PortMemory

	mu sync.Mutex
	// chosen has the ports of this run, which the node may have opened since.
	chosen map[string]int32
}

func nameNodePort(service object.Key, port int32) string {
	return fmt.Sprintf("Service %s/%s:%d", service.Namespace, service.Name, port)
}

// propose returns 0 if it finds no free port.
func (n *nodePorts) propose(service object.Key, port int32) int32 {
	const attempts = 100

	n.mu.Lock()
	defer n.mu.Unlock()
	name := nameNodePort(service, port)
	candidate := n.memory.Recall(name)
	for i := 0; n.chosen[name] == 0 && i < attempts; i++ {
		if candidate != 0 && isFree(candidate) {
			n.chosen[name] = candidate
			n.memory.Remember(name, candidate)
		}
		candidate = api.FirstNodePort + rand.Int32N(api.LastNodePort-api.FirstNodePort+1)
	}
	return n.chosen[name]
}

func isFree(port int32) bool {
	listener, err := net.Listen("tcp4", fmt.Sprintf("127.0.0.1:%d", port))
	return err == nil && listener.Close() == nil
}

// moveTaken gives the Services of an earlier run other node ports where a program has taken a
// port that propose chose. It must precede the start of the node.
func (n *nodePorts) moveTaken(ctx context.Context, c api.Client) error {
	services, err := controller.List[corev1.Service](ctx, c, api.Service, "")
	if err != nil {
		return err
	}

	for _, s := range services {
		key := api.Service.Key(s.Namespace, s.Name)
		s = s.DeepCopy()
		hasMoved := false
		for i, p := range s.Spec.Ports {
			if p.NodePort != 0 && p.NodePort == n.memory.Recall(nameNodePort(key, p.Port)) && !isFree(p.NodePort) {
				s.Spec.Ports[i].NodePort = n.propose(key, p.Port)
				hasMoved = true
			}
		}
		if !hasMoved {
			continue
		}

		s.ResourceVersion = "" // only the status can have changed
		moved, err := api.Encode(api.Service, s)
		if err == nil {
			_, err = c.Update(ctx, moved)
		}
		if err != nil {
			return fmt.Errorf("move the node ports of %s: %w", key, err)
		}
	}
	return nil
}
