package gitsync

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// readSet has what a plan has read from the cluster. While every read still has the
// same answer, planning the same rendering again has the same result.
type readSet struct {
	objects map[object.Key]string
	lists   map[listID]listRead
	// kinds is empty if discovery was not read.
	kinds string
	// unreliable is set if a read has failed, or has had two answers.
	unreliable bool
}

type listID struct {
	apiVersion, kind string
	options          api.ListOptions
}

type listRead struct {
	kind   api.Kind
	answer string
}

// The answers to a read, besides a version or a digest of versions.
const (
	answerAbsent    = "absent"
	answerForbidden = "forbidden"
	answerUnknown   = "unknown"
)

// isCurrent repeats the reads, and reports whether all have the same answer.
func (s *readSet) isCurrent(ctx context.Context, c api.Client) bool {
	if s.unreliable {
		return false
	}

	for k, answer := range s.objects {
		if summarizeObject(c.Get(ctx, k)) != answer {
			return false
		}
	}
	for id, read := range s.lists {
		if summarizeList(c.List(ctx, read.kind, id.options)) != read.answer {
			return false
		}
	}
	return s.kinds == "" || summarizeKinds(c.Kinds(ctx)) == s.kinds
}

// recorder is a client that fills a readSet. It is only for planning: it hides the
// optional interfaces of the client, which an apply.Run needs.
type recorder struct {
	api.Client
	// release is the record of the planned release.
	release object.Key

	mu    sync.Mutex // guards reads
	reads *readSet
}

var _ request.BatchLister = (*recorder)(nil)

// ReadProtocol implements [apply.ProtocolReader].
func (r *recorder) ReadProtocol(ctx context.Context) (*api.ProtocolReport, error) {
	if reader, ok := r.Client.(apply.ProtocolReader); ok {
		return reader.ReadProtocol(ctx)
	}
	return api.NewProtocolReport(nil), nil
}

// remoteRecorder is the recorder of a client that can ask its server about itself.
type remoteRecorder struct {
	*recorder
	facts.RemoteClient
}

// expose returns the client to plan with.
func (r *recorder) expose() api.Client {
	if remote, ok := r.Client.(facts.RemoteClient); ok {
		return remoteRecorder{r, remote}
	}
	return r
}

func newRecorder(c api.Client, o apply.Options) *recorder {
	return &recorder{
		Client:  c,
		release: api.ReleaseKind.Key(o.Namespace, o.Release),
		reads:   &readSet{objects: map[object.Key]string{}, lists: map[listID]listRead{}},
	}
}

// Get implements [api.Client].
func (r *recorder) Get(ctx context.Context, k object.Key) (object.Object, error) {
	o, err := r.Client.Get(ctx, k)
	r.recordObject(k, summarizeObject(o, err))
	return o, err
}

// List implements [api.Client].
func (r *recorder) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	// Every plan lists all releases to find the owners of its objects. A release that takes
	// over an object also writes the former owner's record, so that record stands for the
	// list. Otherwise each apply would make all Sources plan again.
	if k.Key(r.release.Namespace, r.release.Name) == r.release {
		_, _ = r.Get(ctx, r.release) // an error is recorded too
		return r.Client.List(ctx, k, o)
	}

	list, err := r.Client.List(ctx, k, o)
	r.recordList(k, o, summarizeList(list, err))
	return list, err
}

// ListBatch implements [request.BatchLister]. It records only the wanted objects, so that
// the other releases of a namespace do not make this one plan again.
func (r *recorder) ListBatch(ctx context.Context, k api.Kind, keys []object.Key) (*api.List, error) {
	options := api.ListOptions{Namespace: keys[0].Namespace}
	list, err := r.Client.List(ctx, k, options)
	if err != nil {
		r.recordList(k, options, summarizeError(err))
		return nil, err
	}

	answers := map[object.Key]string{}
	for _, o := range list.Items {
		answers[o.Key()] = summarizeObject(o, nil)
	}
	for _, key := range keys {
		r.recordObject(key, cmp.Or(answers[key], answerAbsent))
	}
	return list, nil
}

// Kinds implements [api.Client].
func (r *recorder) Kinds(ctx context.Context) ([]api.Kind, error) {
	kinds, err := r.Client.Kinds(ctx)

	r.mu.Lock()
	defer r.mu.Unlock()
	r.reads.kinds = r.mergeAnswer(r.reads.kinds, summarizeKinds(kinds, err))
	return kinds, err
}

func (r *recorder) recordObject(k object.Key, answer string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reads.objects[k] = r.mergeAnswer(r.reads.objects[k], answer)
}

func (r *recorder) recordList(k api.Kind, o api.ListOptions, answer string) {
	id := listID{k.APIVersion(), k.Kind, o}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.reads.lists[id] = listRead{k, r.mergeAnswer(r.reads.lists[id].answer, answer)}
}

// mergeAnswer returns the answer to keep for a read. r.mu is held.
func (r *recorder) mergeAnswer(earlier, answer string) string {
	if answer == answerUnknown || earlier != "" && earlier != answer {
		r.reads.unreliable = true
	}
	return answer
}

func summarizeError(err error) string {
	switch {
	case apierrors.IsNotFound(err):
		return answerAbsent
	case apierrors.IsForbidden(err):
		return answerForbidden
	}
	return answerUnknown
}

func summarizeObject(o object.Object, err error) string {
	if err != nil {
		return summarizeError(err)
	}
	return cmp.Or(o.Meta().ResourceVersion, answerUnknown)
}

func summarizeList(list *api.List, err error) string {
	if err != nil {
		return summarizeError(err)
	}

	hash := sha256.New()
	for _, o := range list.Items {
		fmt.Fprintln(hash, o.Meta().UID, o.Meta().ResourceVersion)
	}
	return string(hash.Sum(nil))
}

func summarizeKinds(kinds []api.Kind, err error) string {
	if err != nil && !errors.As(err, new(*api.IncompleteDiscoveryError)) {
		return summarizeError(err)
	}

	var names []string
	for _, k := range kinds {
		names = append(names, fmt.Sprintln(k.APIVersion(), k.Kind, k.Namespaced))
	}
	slices.Sort(names)
	return digestText(strings.Join(names, ""))
}
