package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// The values of RestoreOptions.Prefer.
const preferNode, preferBackup = "node", "backup"

// UncheckedNode is a node whose volumes could not be listed.
type UncheckedNode struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// compareNodes finds the data that the nodes have and the cluster does not expect there.
func (r *restorer) compareNodes(ctx context.Context) error {
	volumes, err := controller.List[corev1.PersistentVolume](ctx, r.client, api.PersistentVolume, "")
	if err != nil {
		return err
	}
	if r.agents, err = r.client.NodeHealth(ctx); err != nil {
		r.ui.Warnf("it is unknown whether a node has newer data than the backup: %s", terminal.Sanitize(err.Error()))
	}

	r.result.Unexpected = health.ListUnexpectedData(volumes, r.agents)
	for _, agent := range r.agents {
		if agent.Volumes == nil {
			r.result.Unchecked = append(r.result.Unchecked, UncheckedNode{Name: agent.Name, Reason: explainUnlisted(agent)})
		}
	}
	return nil
}

func explainUnlisted(agent api.NodeHealth) string {
	if agent.Error != "" {
		return agent.Error
	}
	return "its agent cannot list " + agent.VolumeDisk.Path
}

// isOnNode reports whether a node is known to have a volume's directory.
func (r *restorer) isOnNode(name, node string) bool {
	return slices.ContainsFunc(r.agents, func(a api.NodeHealth) bool { return a.Name == node && slices.Contains(a.Volumes, name) })
}

// findOtherCopy returns unexpected data of a volume, or of a later volume of its claim.
func (r *restorer) findOtherCopy(name, claim string) (_ health.UnexpectedData, ok bool) {
	for _, d := range r.result.Unexpected {
		if d.Volume == name || claim != "" && d.Claim == claim {
			return d, true
		}
	}
	return health.UnexpectedData{}, false
}

// checkNewest fails if the saved data would take the place of a copy that may be newer.
func (r *restorer) checkNewest(saved server.BackupVolume) error {
	other, ok := r.findOtherCopy(saved.Name, saved.Claim)
	if !ok || r.o.Prefer == preferBackup || r.o.As != "" {
		return nil
	}

	expectedNode := saved.Node
	if other.Volume == saved.Name {
		expectedNode = other.ExpectedNode
	}
	if r.isOnNode(saved.Name, expectedNode) { // It is kept, so nothing is restored.
		return nil
	}
	if r.o.isSet() {
		return fmt.Errorf("node %s has data that may be newer than the backup's; use it first with --claim %s --prefer node, or add --prefer backup to restore the older copy", other.Node, saved.Claim)
	}
	return fmt.Errorf("node %s has data that may be newer than the backup's; add --prefer node to use it, or --prefer backup to restore the older copy", other.Node)
}

// resolveHolds releases the claims with other data if the backup is preferred. Otherwise it
// fails for those that are held, because their pods do not start without a choice.
func (r *restorer) resolveHolds(ctx context.Context) (errs error) {
	for _, d := range r.result.Unexpected {
		isSelected := r.o.Volumes || d.Claim == r.o.Claim
		if !isSelected || d.Claim == "" || r.o.As != "" {
			continue
		}
		if r.o.Prefer == preferBackup {
			errs = errors.Join(errs, r.releaseClaim(ctx, d.Claim))
			continue
		}

		claim, err := r.client.Get(ctx, parseClaimKey(d.Claim))
		if err == nil && api.IsHeld(claim.Meta().Annotations) {
			err = fmt.Errorf("the pods of claim %s wait, because node %s has data that may be newer; add --prefer node to use it, or --prefer backup to start without it", d.Claim, d.Node)
		}
		if !apierrors.IsNotFound(err) {
			errs = errors.Join(errs, err)
		}
	}
	return errs
}

// releaseClaim ends the hold of a claim whose data the user has chosen.
func (r *restorer) releaseClaim(ctx context.Context, claim string) error {
	if claim == "" || r.o.As != "" {
		return nil
	}

	err := r.annotate(ctx, parseClaimKey(claim), api.AnnotationHeld, "")
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// annotate repeats controller.Annotate after write conflicts.
func (r *restorer) annotate(ctx context.Context, key object.Key, name, value string) error {
	for {
		if err := controller.Annotate(ctx, r.client, key, name, value); !apierrors.IsConflict(err) {
			return err
		}
	}
}

func parseClaimKey(claim string) object.Key {
	namespace, name, _ := strings.Cut(claim, "/")
	return api.PersistentVolumeClaim.Key(namespace, name)
}

// warnOfNodes reports what compareNodes has found, and what it could not check.
func (r *restorer) warnOfNodes() {
	for _, d := range r.result.Unexpected {
		if r.o.Volumes || d.Claim == r.o.Claim {
			r.ui.Warnf("%s", terminal.Sanitize(d.Subject()+": "+d.Cause()+"; "+d.Remedy()))
		}
	}
	for _, n := range r.result.Unchecked {
		r.ui.Warnf("it is unknown whether node %s has newer data than the backup: %s", n.Name, terminal.Sanitize(n.Reason))
	}
}
