package copies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang/diag"
)

const pollInterval = 200 * time.Millisecond

// errRenewed means that a copy was applied again while its removal waited for the lock.
var errRenewed = errors.New("it has been applied again")

// removal is the structured output of a command that removes copies.
type removal struct {
	Removed []Identity `json:"removed"`
}

// Remove removes the named copy with its data.
func (c *Catalog) Remove(ctx context.Context, name string, mayBeAbsent bool, o deploy.Options) error {
	m, err := c.find(ctx, name)
	switch {
	case err != nil:
		return err
	case m != nil:
		return c.removeAll(ctx, []*Mark{m}, false, o)
	case !mayBeAbsent:
		return c.newNotFoundError(name)
	}

	c.ui.Step("note", "the project %s has no copy %s in %s", c.project, name, c.cluster)
	return c.removeAll(ctx, nil, false, o)
}

// RemoveExpired removes the copies that are past their expiry, except those that are in use.
func (c *Catalog) RemoveExpired(ctx context.Context, o deploy.Options) error {
	marks, unreadable, err := c.list(ctx)
	if err != nil {
		return err
	}

	now := time.Now()
	marks = slices.DeleteFunc(marks, func(m *Mark) bool { return !m.isExpired(now) })
	if len(marks) == 0 && unreadable == nil {
		c.ui.Step("note", "no copy has expired")
	}
	return errors.Join(c.removeAll(ctx, marks, true, o), unreadable)
}

// removeAll continues after a failure.
func (c *Catalog) removeAll(ctx context.Context, marks []*Mark, onlyExpired bool, o deploy.Options) (errs error) {
	if len(marks) > 0 && !o.Yes {
		for _, m := range marks {
			fmt.Fprintf(c.ui.Err, "  - %s, in namespace %s\n", terminal.Sanitize(m.Identity.String()), m.Namespace)
		}
		if err := c.ui.Confirm(fmt.Sprintf("remove from %s, with all data?", c.cluster)); err != nil {
			return err
		}
	}

	result := removal{Removed: []Identity{}}
	for _, m := range marks {
		err := c.lockAndRemove(ctx, m, onlyExpired, o)
		isInUse := errors.As(err, new(*busyError)) || errors.Is(err, errRenewed)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case onlyExpired && isInUse:
			c.ui.Step("kept", "%s: %v", m.Namespace, err)
		case err != nil:
			errs = errors.Join(errs, err)
		case o.Output == "" && m.IsGuest:
			fmt.Fprintf(c.ui.Out, "removed the %s from namespace %s\n", terminal.Sanitize(m.Identity.String()), m.Namespace)
		case o.Output == "":
			fmt.Fprintf(c.ui.Out, "removed the %s, and namespace %s\n", terminal.Sanitize(m.Identity.String()), m.Namespace)
		default:
			result.Removed = append(result.Removed, m.Identity)
		}
	}

	if o.Output != "" {
		return errors.Join(errs, c.ui.Encode(o.Output, result))
	}
	return errs
}

func (c *Catalog) lockAndRemove(ctx context.Context, m *Mark, onlyExpired bool, o deploy.Options) error {
	if m.isDeleted {
		return awaitRemoval(ctx, c.ui, c.cluster, m, o.Timeout)
	}

	patience := o.Timeout
	if onlyExpired {
		patience = 0
	}
	lock, err := acquireLock(ctx, c.ui, c.cluster.Direct, m, patience)
	if err == nil {
		err = lock.refreshMark(ctx, c.cluster)
	}
	if errors.Is(err, errRemoved) {
		return awaitRemoval(ctx, c.ui, c.cluster, m, o.Timeout)
	}
	if err != nil {
		return err
	}
	defer lock.Release()

	if onlyExpired && !lock.mark.isExpired(time.Now()) {
		return errRenewed
	}
	return lock.Remove(ctx, c.ui, c.cluster, o)
}

// Remove deletes the locked copy, and waits until it is gone. It can be repeated after any failure.
func (l *Lock) Remove(ctx context.Context, ui *terminal.Printer, c *deploy.Cluster, o deploy.Options) error {
	m := l.mark
	err := l.Hold(ctx, func(ctx context.Context) error {
		m.State = Removing
		if _, err := m.observe(ctx, c, nil); err != nil {
			return err
		}
		if err := writeMark(ctx, c.Direct, m, nil); err != nil {
			return err
		}
		if m.IsGuest {
			return removeGuest(ctx, ui, c, m, o)
		}
		if err := deleteRelease(ctx, c, m, o); err != nil {
			return err
		}
		return deleteRemains(ctx, c, m)
	})
	if err != nil && !errors.Is(err, errRemoved) {
		return err
	}

	l.Release()
	return awaitRemoval(ctx, ui, c, m, o.Timeout)
}

// deleteRelease comes first, so that delete hooks and operators run while the namespace works.
func deleteRelease(ctx context.Context, c *deploy.Cluster, m *Mark, o deploy.Options) error {
	_, err := c.Get(ctx, api.ReleaseKind.Key(m.Namespace, m.getReleaseName()))
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the release of the %s: %w", m.Identity, err)
	}

	o.Release, o.Namespace = m.getReleaseName(), m.Namespace
	o.Output = ""
	o.Yes = true
	o.HidePlan = true
	o.PruneClaims = true
	o.Waiver = waiver
	err = c.DeleteRelease(ctx, o)
	if err == nil || ctx.Err() != nil {
		return err
	}

	hint := "remove it again when the hook passes or the finalizer is gone; --no-hooks skips the delete hooks"
	return append(diag.From(err), diag.From(newError(hint, "the %s is only partly removed", m.Identity))...)
}

// deleteRemains deletes the namespace, or else only the copy's objects in it.
func deleteRemains(ctx context.Context, c *deploy.Cluster, m *Mark) error {
	found, err := surveyNamespace(ctx, c, m)
	if err != nil {
		return err
	}

	if len(found.foreign) == 0 && len(found.unlisted) == 0 {
		return deleteMark(ctx, c.Direct, m)
	}

	if err := deleteObjects(ctx, c.Direct, found.own); err != nil {
		return err
	}

	deletion := "'kubectl delete namespace " + m.Namespace + "' deletes all that is in it"
	if len(found.foreign) > 0 {
		hint := "delete or move these objects, and remove the copy again; or " + deletion
		return newError(hint, "the %s is stopped, but namespace %s stays, because it has objects that the copy did not create: %s", m.Identity, m.Namespace, phrase.JoinFirst(found.foreign, 10))
	}
	hint := "remove the copy again when these objects can be listed; or " + deletion
	return newError(hint, "the %s is stopped, but namespace %s stays, because it may have other objects: cannot list %s", m.Identity, m.Namespace, phrase.JoinFirst(found.unlisted, 10))
}

func deleteObjects(ctx context.Context, c api.Client, objects []object.Object) error {
	for _, o := range objects {
		isInstanceOffer := api.OfferKind.Is(o) && !isLabeled(o) // it goes by itself
		if isInstanceOffer || o.Meta().DeletionTimestamp != "" {
			continue
		}
		if err := c.Delete(ctx, o.Key(), o.Meta().UID); err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("delete %s: %w", o.Key(), err)
		}
	}
	return nil
}

// deleteMark deletes the holder of the mark, which is the whole namespace if the copy owns that.
func deleteMark(ctx context.Context, c api.Client, m *Mark) error {
	if err := c.Delete(ctx, m.getHolderKey(), m.uid); err != nil && !apierrors.IsNotFound(err) {
		return explainMarkError("delete", m.Identity, err)
	}
	return nil
}

func awaitRemoval(ctx context.Context, ui *terminal.Printer, c *deploy.Cluster, m *Mark, timeout time.Duration) error {
	if err := awaitMarkDeletion(ctx, c.Direct, m, timeout); err != nil {
		return err
	}
	return awaitVolumes(ctx, ui, c.Direct, m, timeout)
}

func awaitMarkDeletion(ctx context.Context, c api.Client, m *Mark, timeout time.Duration) error {
	var obstacle string
	err := wait.PollUntilContextTimeout(ctx, pollInterval, timeout, true, func(poll context.Context) (bool, error) {
		live, err := c.Get(poll, m.getHolderKey())
		if err == nil {
			obstacle = describeObstacle(live)
			return live.Meta().UID != m.uid, nil
		}

		if poll.Err() == nil {
			obstacle = err.Error()
		}
		return apierrors.IsNotFound(err), nil
	})
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}

	holder := "namespace " + m.Namespace
	if m.IsGuest {
		holder = "configmap " + markName + " -n " + m.Namespace
	}
	hint := "see 'kubectl describe " + holder + "', and run the command again"
	return newError(hint, "%s is not gone after %s: %s", holder, timeout, cmp.Or(obstacle, "its deletion continues"))
}

func describeObstacle(namespace object.Object) string {
	var messages []string
	for _, condition := range (reference.Node{Value: namespace.Tree()}).Find("status.conditions") {
		if condition.Text("status") == "True" {
			messages = append(messages, condition.Text("message"))
		}
	}
	return strings.Join(messages, "; ")
}

// awaitVolumes waits until the volumes of the copy's claims are deleted. One that the cluster
// retains is not the copy's to delete, so it is only named.
func awaitVolumes(ctx context.Context, ui *terminal.Printer, c api.Client, m *Mark, timeout time.Duration) error {
	var pending, retained []string
	err := wait.PollUntilContextTimeout(ctx, 5*pollInterval, timeout, true, func(ctx context.Context) (bool, error) {
		volumes, err := c.List(ctx, api.PersistentVolume, api.ListOptions{})
		if err != nil {
			return false, err
		}

		pending, retained = nil, nil
		for _, o := range volumes.Items {
			spec := reference.Node{Value: o.Tree()}.Get("spec")
			switch {
			case spec.Text("claimRef.namespace") != m.Namespace:
			case m.IsGuest && m.Owned[spec.Text("claimRef.uid")] == "":
			case spec.Text("persistentVolumeReclaimPolicy") == "Delete":
				pending = append(pending, o.Name())
			default:
				retained = append(retained, o.Name())
			}
		}
		return len(pending) == 0, nil
	})

	if len(retained) > 0 {
		ui.Step("warning", "the reclaim policy of these PersistentVolumes keeps the copy's data: %s", phrase.JoinFirst(retained, 10))
	}
	switch {
	case err == nil || ctx.Err() != nil:
		return ctx.Err()
	case apierrors.IsForbidden(err):
		ui.Step("note", "you may not list PersistentVolumes, so it is unknown whether the cluster has deleted the copy's volumes")
		return nil
	case len(pending) > 0:
		return newError("see 'kubectl describe persistentvolume "+pending[0]+"'", "the %s is gone, but after %s its volumes are not: %s", m.Identity, timeout, phrase.JoinFirst(pending, 10))
	}
	return fmt.Errorf("the %s is gone, but its volumes are unknown: %w", m.Identity, err)
}
