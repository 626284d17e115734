package inspect

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/sleep"
)

// resumeDelay limits how often a watch that keeps ending is opened again.
const resumeDelay = 200 * time.Millisecond

// Watch prints the selected objects and then each change, until ctx ends. It resumes a
// watch that the server closes, and returns an error if the server is unreachable.
func (p Printer) Watch(ctx context.Context, c *client.Client, q Query) error {
	if len(q.Kinds) > 1 || len(q.Names) > 1 {
		return terminal.UsageError("--watch takes one kind and at most one name")
	}
	w := watcher{Printer: p, query: q, kind: q.Kinds[0], client: c}
	w.options = api.ListOptions{Namespace: scopeNamespace(w.kind, q.Namespace), LabelSelector: q.Selector, FewBookmarks: true, ReportFailure: true}
	if len(q.Names) == 1 {
		if _, err := q.GetObjects(ctx, c); err != nil {
			return err
		}
		w.options.FieldSelector = fields.OneTermEqualSelector("metadata.name", q.Names[0]).String()
	}
	err := w.printList(ctx)
	for err == nil {
		if err = w.printChanges(ctx); apierrors.IsResourceExpired(err) || apierrors.IsGone(err) {
			p.UI.Warnf("the watch missed changes; listing again")
			err = w.printList(ctx)
		}
		if !sleep.For(ctx, resumeDelay) {
			return nil
		}
	}
	return err
}

type watcher struct {
	tableWriter
	client   *client.Client
	options  api.ListOptions
	revision uint64
	printed  bool
}

func (w *watcher) printList(ctx context.Context) error {
	if w.Format != "" {
		list, err := w.client.List(ctx, w.kind, w.options)
		if err != nil {
			return err
		}
		w.revision = list.Revision
		return w.printDocuments(list.Items...)
	}
	t, err := w.client.Table(ctx, w.kind, "", w.options)
	if err != nil {
		return err
	}
	if w.revision, err = strconv.ParseUint(t.ResourceVersion, 10, 64); err != nil {
		return fmt.Errorf("read the list's resourceVersion: %w", err)
	}
	return w.writeRows(t)
}

// printChanges returns nil if the watch ended and can be resumed.
func (w *watcher) printChanges(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	open := w.client.Watch
	if w.Format == "" {
		open = w.client.WatchTable
	}
	events, err := open(ctx, w.kind, w.revision, w.options)
	if err != nil {
		return err
	}
	for e := range events {
		switch {
		case e.Type == api.Failed && errors.As(e.Err, new(*apierrors.StatusError)):
			return e.Err
		case e.Type == api.Failed:
			return nil
		case e.Type == api.Bookmark:
		case w.Format != "":
			err = w.printDocuments(e.Object)
		default:
			var t metav1.Table
			if err = json.Unmarshal(e.Object.JSON(), &t); err == nil {
				err = w.writeRows(&t)
			}
		}
		if err != nil {
			return err
		}
		w.revision = e.Revision
	}
	return nil
}

func (w *watcher) printDocuments(items ...object.Object) error {
	for i := range items {
		if w.printed && w.Format == "yaml" {
			fmt.Fprintln(w.UI.Out, "---")
		}
		if err := w.printEach(items[i : i+1]); err != nil {
			return err
		}
		w.printed = true
	}
	return nil
}
