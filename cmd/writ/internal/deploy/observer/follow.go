package observer

import (
	"cmp"
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/sleep"
)

const (
	minWatchPause = time.Second
	maxWatchPause = 30 * time.Second
)

// listKind brings the directory up to date with one kind, and returns the revision.
func (o *observer) listKind(ctx context.Context, k api.Kind) (uint64, error) {
	o.recorder.updateDirectory(func(d *directory) { d.beginListing(k) })

	revision, err := o.Client.ListEach(ctx, k, api.ListOptions{}, func(item object.Object) { o.applyChange(item, false) })
	if err != nil {
		return 0, fmt.Errorf("list %s: %w", k.Resource, err)
	}

	o.recorder.updateDirectory(func(d *directory) { d.endListing(k, time.Now()) })
	return revision, nil
}

func (o *observer) applyChange(item object.Object, isDeleted bool) {
	var err error
	now := time.Now()
	o.recorder.updateDirectory(func(d *directory) {
		err = d.putObject(item, now)
		if isDeleted {
			d.markDeleted(item.Meta().UID, now)
		}
	})

	if err != nil {
		o.Logger.Warn("ignore unreadable object", "object", item.Key().String(), "error", err)
	}
}

// followKind keeps the directory up to date from a revision on, until ctx is done. While
// it cannot, new pods go unrecognized, so it records that time as a gap.
func (o *observer) followKind(ctx context.Context, k api.Kind, revision uint64) {
	var brokenSince time.Time
	pause := sleep.NewBackoff(minWatchPause, maxWatchPause)

	for {
		var err error
		if revision == 0 {
			revision, err = o.listKind(ctx, k)
		}
		if !brokenSince.IsZero() {
			o.recorder.recordGap(brokenSince, time.Now())
		}

		if err == nil {
			brokenSince = time.Time{}
			pause.Reset()
			revision, err = o.watchKind(ctx, k, revision)
		}
		if ctx.Err() != nil {
			return
		}

		if err != nil {
			revision = 0
		}
		if err != nil && !apierrors.IsResourceExpired(err) {
			o.Logger.Warn("watch the API", "resource", k.Resource, "error", err)
			brokenSince = cmp.Or(brokenSince, time.Now())
		}

		if !pause.Wait(ctx) {
			return
		}
	}
}

// watchKind follows one watch to its end, and returns the revision that it reached.
func (o *observer) watchKind(ctx context.Context, k api.Kind, revision uint64) (uint64, error) {
	events, err := o.Client.Watch(ctx, k, revision, api.ListOptions{FewBookmarks: true, ReportFailure: true})
	if err != nil {
		return revision, err
	}

	for event := range events {
		revision = max(revision, event.Revision)
		if event.Type == api.Failed {
			err = event.Err
		} else if event.Type != api.Bookmark {
			o.applyChange(event.Object, event.Type == api.Deleted)
		}
	}
	return revision, err
}
