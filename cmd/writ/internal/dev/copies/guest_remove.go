package copies

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/internal/sleep"
)

// guestSurvey is what a namespace has of its guest, apart from the mark and the lock.
type guestSurvey struct {
	// own are the objects to delete. The cluster deletes their dependents, such as pods.
	own, dependents []object.Object
	// unlisted names the kinds that could not be read.
	unlisted []string
	// uids has the objects of all reads so far, since a dependent outlasts its owner.
	uids map[string]bool
}

// removeGuest deletes a guest's objects, and waits until they are gone. The mark goes last, so
// that a removal which does not finish is listed, and can be repeated.
func removeGuest(ctx context.Context, ui *terminal.Printer, c *deploy.Cluster, m *Mark, o deploy.Options) error {
	s := &guestSurvey{uids: map[string]bool{}}
	if err := s.read(ctx, ui, c, m); err != nil {
		return err
	}
	if err := deleteRelease(ctx, c, m, o); err != nil {
		return err
	}

	deadline := time.Now().Add(o.Timeout)
	for {
		if err := s.read(ctx, ui, c, m); err != nil {
			return err
		}
		if err := deleteObjects(ctx, c.Direct, s.own); err != nil {
			return err
		}

		var remaining []string
		for _, left := range slices.Concat(s.own, s.dependents) {
			remaining = append(remaining, formatName(left))
		}
		switch {
		case len(s.unlisted) > 0:
			hint := "remove the copy again when these objects can be listed"
			return newError(hint, "the %s is stopped, but may have more objects: cannot list %s", m.Identity, phrase.JoinFirst(s.unlisted, 10))
		case len(remaining) == 0:
			return deleteMark(ctx, c.Direct, m)
		case time.Now().After(deadline):
			hint := "see what uses them or has a finalizer on them, and run '" + m.FormatRemoval() + "'"
			return newError(hint, "the %s is stopped, but after %s these of its objects are not gone: %s", m.Identity, o.Timeout, phrase.JoinFirst(remaining, 10))
		}

		if !sleep.For(ctx, 5*pollInterval) {
			return ctx.Err()
		}
	}
}

// read updates the survey. It includes the objects whose deletion has begun.
func (s *guestSurvey) read(ctx context.Context, ui *terminal.Printer, c *deploy.Cluster, m *Mark) error {
	found, err := m.observe(ctx, c, nil)
	if err != nil {
		return err
	}
	if found.undiscovered != nil {
		ui.StepOnce("warning", fmt.Sprintf("it is unknown whether the copy leaves objects of some kinds: %v", found.undiscovered))
	}

	s.own = nil
	s.unlisted = found.unlisted
	var others []object.Object
	for _, o := range found.objects {
		switch {
		case o.Key() == m.getHolderKey(), found.others.has(o):
		case m.owns(o):
			s.own = append(s.own, o)
			s.uids[o.Meta().UID] = true
		default:
			others = append(others, o)
		}
	}

	s.dependents = s.selectDependents(others)
	return nil
}

// selectDependents returns the objects that only the guest's objects own, directly or not.
func (s *guestSurvey) selectDependents(objects []object.Object) (dependents []object.Object) {
	isForeign := func(owner object.OwnerReference) bool { return !s.uids[owner.UID] }
	for {
		known := len(s.uids)
		dependents = nil
		for _, o := range objects {
			if owners := o.Meta().OwnerReferences; len(owners) > 0 && !slices.ContainsFunc(owners, isForeign) {
				dependents = append(dependents, o)
				s.uids[o.Meta().UID] = true
			}
		}

		if len(s.uids) == known {
			return dependents
		}
	}
}
