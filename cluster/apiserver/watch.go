package apiserver

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/watchstream"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
)

// watching is one open watch.
type watching struct {
	s    *Server
	c    *call
	k    api.Kind
	form form
	// include is for tables, see metav1.TableOptions.
	include metav1.IncludeObjectPolicy
	// bookmarks says whether the client wants them.
	bookmarks bool
	// initialEnd says that the first bookmark ends the initial events.
	initialEnd bool
	headed     bool // whether a table's columns were sent
}

// watch streams changes, one JSON object a line.
func (s *Server) watch(w http.ResponseWriter, r *http.Request, c *call, k api.Kind) error {
	if c.info.sub != "" {
		return noSuchMethod(c.info)
	}
	if err := checkListOptions(c.info); err != nil {
		return err
	}
	q := c.info.query
	t := &watching{s: s, c: c, k: k, form: negotiate(r), include: include(r)}
	t.bookmarks = isTrue(q.Get("allowWatchBookmarks"))
	o := listOptions(c.info)
	o.FewBookmarks = !t.bookmarks || q.Get("writBookmarks") != "prompt" // as Writ's own programs want
	from, err := s.watchFrom(q.Get("resourceVersion"), q.Get("sendInitialEvents"), t)
	if err != nil {
		return err
	}
	life, err := watchLife(q.Get("timeoutSeconds"))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), life)
	defer cancel()
	defer context.AfterFunc(s.stopping, cancel)()
	events, err := s.client(c).Follow(k, from, o)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set(watchstream.Header, "1")
	w.WriteHeader(http.StatusOK)
	t.copy(ctx, w, events)
	return nil
}

func isTrue(v string) bool { return v == "true" || v == "1" }

// watchFrom finds the revision to watch from; 0 sends the present objects
// first.
func (s *Server) watchFrom(version, initial string, t *watching) (uint64, error) {
	var at uint64
	if version != "" {
		n, err := strconv.ParseUint(version, 10, 64)
		if err != nil {
			return 0, apierrors.NewBadRequest(fmt.Sprintf("resourceVersion: Invalid value: %q: must be a decimal number", version))
		}
		at = n
	}
	if initial == "" {
		return at, nil
	}
	have := s.o.Registry.Revision()
	if isTrue(initial) {
		t.initialEnd = true
		if at > have {
			e := apierrors.NewTimeoutError(fmt.Sprintf("Too large resource version: %d, current: %d", at, have), 1)
			e.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: metav1.CauseTypeResourceVersionTooLarge, Message: "Too large resource version"}}
			return 0, e
		}
		return 0, nil
	}
	if at == 0 {
		return have, nil
	}
	return at, nil
}

// watchLife is how long a watch may last: what the client wants, or about as
// long as Kubernetes' do.
func watchLife(seconds string) (time.Duration, error) {
	const least = 30 * time.Minute
	if seconds == "" || seconds == "0" {
		return least + rand.N(least), nil
	}
	n, err := strconv.ParseInt(seconds, 10, 32)
	if err != nil || n < 0 {
		return 0, apierrors.NewBadRequest(fmt.Sprintf("timeoutSeconds %q is not a number of seconds", seconds))
	}
	return time.Duration(n) * time.Second, nil
}

// copy writes events until they end. What is waiting is sent together.
func (t *watching) copy(ctx context.Context, w http.ResponseWriter, events *registry.Watcher) {
	l := within(w, writeTime)
	defer l.end()
	if l.flush(writeTime) != nil {
		return
	}
	// An event is held until the next shows whether its transaction continues.
	var held []byte
	var revision uint64
	release := func(ending string) bool {
		if len(held) == 0 {
			return true
		}
		line := append(held, ending...)
		held = line[:0]
		return l.add(w, line, writeTime) == nil
	}
	events.Run(ctx, func(e api.Event) bool {
		ending := "\n"
		if e.Revision == revision && e.Type != api.Bookmark {
			ending = watchstream.Continued
		}
		if !release(ending) {
			return false
		}
		held, revision = t.append(held, e), e.Revision
		return true
	}, func() bool {
		ok := release("\n")
		if cap(held) > 4<<10 { // most watches wait most of the time
			held = nil
		}
		return ok && l.flush(writeTime) == nil
	})
	release("\n") // Run ends between transactions
}

// append adds one event without its line ending, or nothing when the client does not want it.
func (t *watching) append(buf []byte, e api.Event) []byte {
	var doc []byte
	if e.Type == api.Bookmark {
		if doc = t.bookmark(e); doc == nil {
			return buf
		}
	} else {
		doc = t.document(e.Object)
	}
	buf = append(buf, `{"type":"`...)
	buf = append(buf, e.Type...)
	buf = append(buf, `","object":`...)
	buf = append(buf, doc...)
	return append(buf, '}')
}

func (t *watching) document(o object.Object) []byte {
	switch t.form.as {
	case "Table":
		table := t.s.table(t.k, []object.Object{o}, t.include, !t.headed)
		table.ResourceVersion = o.Meta().ResourceVersion
		t.headed = true
		b, err := object.Marshal(table)
		if err != nil {
			return o.JSON()
		}
		return b
	case "PartialObjectMetadata", "PartialObjectMetadataList":
		return partial(o)
	}
	return t.c.out(o).JSON()
}

// bookmark returns nil when the client does not want this one.
func (t *watching) bookmark(e api.Event) []byte {
	first := t.initialEnd
	t.initialEnd = false
	if !first && !t.bookmarks {
		return nil
	}
	meta := map[string]any{"resourceVersion": strconv.FormatUint(e.Revision, 10), "creationTimestamp": nil}
	if first {
		meta["annotations"] = map[string]any{metav1.InitialEventsAnnotationKey: "true"}
	}
	doc := map[string]any{"apiVersion": t.c.as(t.k).APIVersion(), "kind": t.k.Kind, "metadata": meta}
	switch {
	case t.form.as == "Table":
		doc = map[string]any{"apiVersion": "meta.k8s.io/v1", "kind": "Table", "metadata": meta, "columnDefinitions": []any{}, "rows": []any{}}
	case slices.Contains([]string{"PartialObjectMetadata", "PartialObjectMetadataList"}, t.form.as):
		doc["apiVersion"], doc["kind"] = "meta.k8s.io/v1", "PartialObjectMetadata"
	}
	b, err := json.Marshal(doc)
	if err != nil {
		return nil
	}
	return b
}
