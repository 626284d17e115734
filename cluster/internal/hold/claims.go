package hold

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
)

// A claim's volume may have been moved or created after the backup. So every restored claim
// is held, with the reason as the annotation's value, until no node can have newer data.
// The registry holds new claims likewise while a node is unverified.

const (
	compareInterval = 2 * time.Second
	// verifyInterval applies while no claim waits.
	verifyInterval = 30 * time.Second
)

func holdClaims(ctx context.Context, c api.Client) error {
	claims, err := c.List(ctx, api.PersistentVolumeClaim, api.ListOptions{})
	if err != nil {
		return err
	}

	for _, o := range claims.Items {
		if err := controller.Annotate(ctx, c, o.Key(), api.AnnotationHeld, api.HoldNotCompared); err != nil {
			return fmt.Errorf("hold %s: %w", o.Key(), err)
		}
	}
	return nil
}

type claimReleaser struct {
	client     *registry.Client
	readAgents func(context.Context) ([]api.NodeHealth, error)
}

// NewClaimReleaser returns the controller that compares held claims with the nodes' volumes.
func NewClaimReleaser(env controller.Env, system *registry.Client, readAgents func(context.Context) ([]api.NodeHealth, error)) (*controller.Controller, error) {
	keys := []object.Key{{Kind: "Claims", Name: "held"}}
	selectHeld := func(_ context.Context, c controller.Change) []object.Key {
		if !api.IsHeld(c.Object().Meta().Annotations) {
			return nil
		}
		return keys
	}
	selectJoined := func(_ context.Context, c controller.Change) []object.Key {
		if !c.Old.IsZero() {
			return nil
		}
		return keys
	}

	return controller.New(controller.Options{
		Name:       "claim-releaser",
		Env:        env,
		Reconciler: claimReleaser{client: system, readAgents: readAgents},
		Watches:    []controller.Watch{{Kind: api.PersistentVolumeClaim, Map: selectHeld}, {Kind: api.Node, Map: selectJoined}},
	})
}

// Reconcile releases each held claim, or records why it stays held.
func (r claimReleaser) Reconcile(ctx context.Context, _ object.Key) (controller.Result, error) {
	claims, err := controller.List[corev1.PersistentVolumeClaim](ctx, r.client, api.PersistentVolumeClaim, "")
	claims = slices.DeleteFunc(claims, func(c *corev1.PersistentVolumeClaim) bool { return !api.IsHeld(c.Annotations) })
	unverified, _ := r.client.ListUnverifiedNodes()
	if err != nil || len(claims)+len(unverified) == 0 {
		return controller.Result{}, err
	}

	agents, err := r.readAgents(ctx)
	if err != nil {
		return controller.Result{}, err
	}
	volumes, err := controller.List[corev1.PersistentVolume](ctx, r.client, api.PersistentVolume, "")
	if err != nil {
		return controller.Result{}, err
	}

	unexpected := health.ListUnexpectedData(volumes, agents)
	for _, node := range unverified {
		hasData := slices.ContainsFunc(unexpected, func(d health.UnexpectedData) bool { return d.Node == node && d.Claim != "" })
		if hasListedVolumes(agents, node) && !hasData {
			err = errors.Join(err, r.client.MarkNodeVerified(ctx, node))
		}
	}
	if len(claims) == 0 {
		return controller.Result{RequeueAfter: verifyInterval}, err
	}

	awaited := r.listAwaitedNodes(agents)
	for _, c := range claims {
		err = errors.Join(err, r.setReason(ctx, c, explainHold(c, unexpected, awaited)))
	}
	return controller.Result{RequeueAfter: compareInterval}, err
}

// listAwaitedNodes returns the unverified nodes that have not listed their volumes.
func (r claimReleaser) listAwaitedNodes(agents []api.NodeHealth) []string {
	nodes, isRecorded := r.client.ListUnverifiedNodes()
	if !isRecorded { // an earlier release has restored the cluster
		for _, agent := range agents {
			nodes = append(nodes, agent.Name)
		}
	}
	return slices.DeleteFunc(nodes, func(node string) bool { return hasListedVolumes(agents, node) })
}

func hasListedVolumes(agents []api.NodeHealth, node string) bool {
	return slices.ContainsFunc(agents, func(a api.NodeHealth) bool { return a.Name == node && a.Volumes != nil })
}

// setReason fails if the claim has changed, so it never undoes a user's release.
func (r claimReleaser) setReason(ctx context.Context, c *corev1.PersistentVolumeClaim, reason string) error {
	if c.Annotations[api.AnnotationHeld] == reason {
		return nil
	}

	c = c.DeepCopy()
	if reason == "" {
		delete(c.Annotations, api.AnnotationHeld)
	} else {
		c.Annotations[api.AnnotationHeld] = reason
	}
	return write(ctx, r.client.Update, api.PersistentVolumeClaim, c)
}

// explainHold returns "" if every node is known to have no other data of the claim.
func explainHold(c *corev1.PersistentVolumeClaim, unexpected []health.UnexpectedData, awaited []string) string {
	for _, d := range unexpected {
		if d.Claim == c.Namespace+"/"+c.Name {
			return "node " + d.Node + " has data that may be newer; 'writ status' shows an administrator how to use it"
		}
	}

	if len(awaited) > 0 {
		return "node " + awaited[0] + " has not listed its volumes; start or upgrade its agent, or delete the Node"
	}
	return ""
}
