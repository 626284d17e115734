package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/internal/atomicfile"
)

// ReasonNoNode is the status reason of the local node's pods while the server runs without
// that node. The next start removes it.
const ReasonNoNode = "NoNode"

// LocalNode returns the node name that the agent of [Options.LocalNode] must use. It
// is valid once [Server.Ready] is closed.
func (s *Server) LocalNode() string { return s.localNode }

// prepareLocalNode runs before the API and the controllers start.
func (s *Server) prepareLocalNode(ctx context.Context, c api.Client) (err error) {
	if s.o.LocalNode == "" {
		return nil
	}
	if s.localNode, err = loadNodeName(filepath.Join(s.o.Data, "node-name"), s.o.LocalNode); err != nil {
		return fmt.Errorf("save the node name: %w", err)
	}
	return resetStatuses(ctx, c, s.localNode)
}

// loadNodeName returns the name in a file, and stores initial if there is none.
func loadNodeName(path, initial string) (string, error) {
	b, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	if name := strings.TrimSpace(string(b)); name != "" {
		return name, nil
	}
	return initial, atomicfile.WriteFile(path, []byte(initial+"\n"), atomicfile.Options{Mode: 0o600, InheritOwner: true})
}

// resetStatuses withdraws the readiness and the addresses that a stopped node
// reported, and the workload status derived from them.
func resetStatuses(ctx context.Context, c api.Client, node string) error {
	const batchSize = 100
	var ops []api.Operation
	for _, target := range []struct {
		kind   api.Kind
		fields string
		reset  func(status map[string]any)
	}{
		{api.Node, "metadata.name=" + node, resetNode},
		{api.Pod, "spec.nodeName=" + node, resetPod},
		{api.ReplicaSet, "", resetWorkload},
		{api.ReplicationController, "", resetWorkload},
		{api.Deployment, "", resetWorkload},
		{api.StatefulSet, "", resetWorkload},
		{api.DaemonSet, "", resetWorkload},
		{api.Service, "", resetAddresses},
		{api.Ingress, "", resetAddresses},
	} {
		list, err := c.List(ctx, target.kind, api.ListOptions{FieldSelector: target.fields})
		if err != nil {
			return err
		}
		for _, o := range list.Items {
			status, ok := o.Tree()["status"].(map[string]any)
			if !ok {
				continue
			}
			target.reset(status)
			if op, changed, err := controller.StatusOperation(o, status); err != nil {
				return err
			} else if changed {
				ops = append(ops, op)
			}
		}
	}
	for batch := range slices.Chunk(ops, batchSize) {
		if _, err := c.Transact(ctx, api.Transaction{Operations: batch}); err != nil {
			return fmt.Errorf("reset the status of the previous run: %w", err)
		}
	}
	return nil
}

// resetNode also declares the level of the agent, which is part of this binary, so that
// an earlier release's report refuses no apply before the agent has registered.
func resetNode(status map[string]any) {
	resetReadyConditions(status)
	status["declaredFeatures"] = api.DeclareProtocol()
}

func resetReadyConditions(status map[string]any) {
	conditions, _ := status["conditions"].([]any)
	for _, item := range conditions {
		if c, _ := item.(map[string]any); c["status"] == "True" && (c["type"] == "Ready" || c["type"] == "ContainersReady") {
			c["status"], c["reason"], c["message"] = "False", "NodeRestarted", "the node is restarting"
			c["lastTransitionTime"] = time.Now().UTC().Format(time.RFC3339)
		}
	}
}

func resetPod(status map[string]any) {
	if status["reason"] == ReasonNoNode {
		delete(status, "reason")
		delete(status, "message")
	}

	resetReadyConditions(status)
	containers, _ := status["containerStatuses"].([]any)
	for _, item := range containers {
		if c, ok := item.(map[string]any); ok {
			c["ready"] = false
		}
	}
}

func resetWorkload(status map[string]any) {
	for _, field := range []string{"observedGeneration", "readyReplicas", "availableReplicas", "numberReady", "numberAvailable"} {
		if status[field] != nil {
			status[field] = 0
		}
	}
}

func resetAddresses(status map[string]any) {
	balancer, _ := status["loadBalancer"].(map[string]any)
	delete(balancer, "ingress")
}
