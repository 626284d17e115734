package consistency

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
)

// maxWatchBytes bounds where a watch's connection is cut.
const maxWatchBytes = 64 << 10

// cuttingTransport ends watches at an arbitrary byte, as a crash does. It hides the
// other servers from the client.
type cuttingTransport struct {
	http.RoundTripper
	limit int64
}

func (t cuttingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	response.Header.Del(api.HeaderServers)
	if response.StatusCode == http.StatusOK && r.URL.Query().Has("watch") {
		response.Body = struct {
			io.Reader
			io.Closer
		}{io.LimitReader(response.Body, t.limit), response.Body}
	}
	return response, nil
}

func (r *Round) isComplete(s *stream) bool {
	final := r.finalRevision.Load()
	return s != nil && final != 0 && s.lastRevision() >= final
}

// followKind watches until the final revision, and resumes on the next server
// whenever the watch ends. It relists only when its revision has been compacted.
func (r *Round) followKind(ctx context.Context, kind api.Kind, random *rand.Rand) {
	var s *stream
	for i := random.IntN(len(r.servers)); ctx.Err() == nil && !r.isComplete(s); i++ {
		server := r.servers[i%len(r.servers)]
		c, err := client.Over(server.URL, &http.Client{Transport: cuttingTransport{server.Transport, random.Int64N(maxWatchBytes)}})
		if err != nil {
			r.recordError(err)
			return
		}
		attempt, cancel := context.WithTimeout(ctx, requestTimeout)
		if s == nil {
			s = r.beginStream(attempt, c, kind)
		} else if err := r.resumeStream(attempt, c, kind, s); apierrors.IsResourceExpired(err) {
			s = nil
		} else if apierrors.HasStatusCause(err, "ResourceVersionTooLarge") {
			r.recordError(fmt.Errorf("%s is behind a watch: %w", server.URL, err))
		}
		cancel()
		time.Sleep(retryInterval)
	}
}

func (r *Round) selectObjects() api.ListOptions {
	return api.ListOptions{Namespace: "default", LabelSelector: fmt.Sprint("round=", r.number)}
}

func (r *Round) parseObject(o object.Object) (key, version) {
	var d document
	malformed := json.Unmarshal(o.JSON(), &d)
	k, v, err := d.parseObject()
	r.recordError(errors.Join(malformed, err))
	return k, v
}

// beginStream returns nil if the list fails.
func (r *Round) beginStream(ctx context.Context, c *client.Client, kind api.Kind) *stream {
	list, err := c.List(ctx, kind, r.selectObjects())
	if err != nil {
		return nil
	}
	s := &stream{kind: kind.Kind, from: list.Revision, initial: map[key]version{}}
	for _, o := range list.Items {
		k, v := r.parseObject(o)
		s.initial[k] = v
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.streams = append(r.streams, s)
	r.counts["watch"]++
	return s
}

func (r *Round) resumeStream(ctx context.Context, c *client.Client, kind api.Kind, s *stream) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	events, err := c.Watch(ctx, kind, s.lastRevision(), r.selectObjects())
	if err != nil {
		return err
	}
	r.countOne("resume")
	for {
		select {
		case e, open := <-events:
			if !open {
				return nil
			}
			got := event{change: e.Type, revision: e.Revision}
			if e.Type != api.Bookmark {
				got.key, got.version = r.parseObject(e.Object)
				r.countOne("event")
			}
			s.events = append(s.events, got)
		case <-time.After(retryInterval):
			if r.isComplete(s) {
				cancel()
			}
		}
	}
}

func (r *Round) countOne(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[name]++
}
