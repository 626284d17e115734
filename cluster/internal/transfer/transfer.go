// Package transfer carries the data of volumes for the leader: from nodes into a
// backup, from a client to a node, and from one node to another. It streams, and
// stores nothing.
package transfer

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/apiserver"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/internal/agents"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/cluster/volume"
)

// Volumes reaches the volumes of a cluster.
type Volumes struct {
	System *registry.Client
	Agents *agents.Agents
}

// Routes returns the routes of api.PathVolumes.
func (t Volumes) Routes() []apiserver.Route {
	return []apiserver.Route{
		{Pattern: "GET " + api.PathVolumes + "{name}", Serve: t.serveState, AdminOnly: true},
		{Pattern: "PUT " + api.PathVolumes + "{name}", Serve: t.serveRestore, AdminOnly: true},
		{Pattern: "PUT " + api.PathVolumes + "{name}/replace", Serve: t.serveReplace, AdminOnly: true},
	}
}

func (t Volumes) serveState(w http.ResponseWriter, r *http.Request) error {
	v, err := t.getVolume(r.Context(), r.PathValue("name"))
	if err != nil {
		return err
	}
	state, err := t.Agents.ReadVolumeState(r.Context(), volume.NodeName(v), v.Name)
	if err != nil {
		return explainToClient(err)
	}
	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(state)
}

func (t Volumes) serveRestore(_ http.ResponseWriter, r *http.Request) error {
	v, err := t.getVolume(r.Context(), r.PathValue("name"))
	if err != nil {
		return err
	}
	return explainToClient(t.Agents.WriteVolume(r.Context(), volume.NodeName(v), v.Name, r.Body))
}

// explainToClient keeps a client from taking an unreachable node for a failed server.
func explainToClient(err error) error {
	if apierrors.IsServiceUnavailable(err) {
		return apierrors.NewBadRequest(fmt.Sprintf("%v; start that agent, or run 'writ drain NODE --lost' if the machine is gone", err))
	}
	return err
}

func (t Volumes) getVolume(ctx context.Context, name string) (*corev1.PersistentVolume, error) {
	return controller.Get[corev1.PersistentVolume](ctx, t.System, api.PersistentVolume.Key("", name))
}

// ListVolumes returns the volumes of a state whose data is to be kept.
func ListVolumes(state store.Snapshot) (volumes []*corev1.PersistentVolume) {
	for o := range state.List("", api.PersistentVolume.Kind, "") {
		if v, err := api.Decode[corev1.PersistentVolume](o); err == nil && !volume.ShouldDelete(v) {
			volumes = append(volumes, v)
		}
	}
	return volumes
}

// UpdateVolumes writes all volumes, or none if one has changed since it was read.
func UpdateVolumes(ctx context.Context, c api.Client, volumes ...*corev1.PersistentVolume) error {
	var ops []api.Operation
	for _, v := range volumes {
		op, err := controller.UpdateOperation(api.PersistentVolume, v)
		if err != nil {
			return err
		}
		ops = append(ops, op)
	}
	_, err := c.Transact(ctx, api.Transaction{Operations: ops})
	return err
}
