// Package units renders programs through the cache: one of which nothing has
// changed is neither evaluated nor judged again. What is kept of a program is also
// what a worker process sends that has rendered it, so that its documents are
// made, judged and encoded there.
package units

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
	"sync"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/split"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/cache"
	"github.com/writ-dev/writ/render/check"
)

var errDamaged = errors.New("corrupt unit entry")

// Maker renders a program and judges its documents. What it makes is for a
// Renderer of the same build, which reads it.
type Maker func(context.Context, render.Options) (made []byte, reads []lang.Read, err error)

// Make is the Maker that does so in this process.
func Make(ctx context.Context, o render.Options) (made []byte, reads []lang.Read, err error) {
	return makeEntry(ctx, false, o)
}

func makeEntry(ctx context.Context, isUnjudged bool, o render.Options) (made []byte, reads []lang.Read, err error) {
	var traces []lang.Trace
	tell := o.Trace
	o.Trace = func(t lang.Trace) {
		traces = append(traces, t)
		if tell != nil {
			tell(t)
		}
	}
	var refused *render.Bundle
	o.OnRefusal = func(reads []lang.Read) { refused = &render.Bundle{Reads: reads} }

	bundle, err := frontend.Render(ctx, o)
	if bundle == nil && refused != nil && len(traces) == 0 {
		made, err = encode(refused, nil, said{Problems: diag.From(err), IsRefused: true})
		return made, refused.Reads, err
	}
	if bundle == nil {
		return nil, nil, err
	}

	var judged []check.Judgement
	if !isUnjudged {
		judged = judge(bundle.Documents, o.FS, nil)
	}

	made, err = encode(bundle, judged, said{Problems: diag.From(err), Traces: traces, IsUnjudged: isUnjudged})
	return made, bundle.Reads, err
}

func judge(documents []render.Document, module fs.FS, verdicts *check.Cache) []check.Judgement {
	judged := verdicts.Judge(documents)
	source := render.NewSource(module)
	for _, j := range judged {
		j.AsWritten(source)
	}
	return judged
}

// Renderer renders through a session of the cache. It is safe for concurrent
// use.
type Renderer struct {
	// Traced, when not nil, is told what programs traced whose results are from the
	// cache. Who evaluates the others tells of theirs.
	Traced func([]lang.Trace)
	// Split, when not nil, evaluates the CUE programs that have parts. Their documents are
	// collected in this process.
	Split *split.Evaluator

	session *cache.Session
	make    Maker

	mu    sync.Mutex
	known check.Judgements
	// unjudged are the documents that known lacks so far. They are of module.
	unjudged []render.Document
	module   fs.FS
	// said is what there was to say of documents, by its text: of those that one
	// library makes it is often the same.
	said map[string]said
}

// said is what there is to say of a program and its documents.
type said struct {
	// Judged has the judgements that say more than that the kind is served.
	Judged map[int]check.Judgement
	// IsUnjudged means that no document has been judged.
	IsUnjudged bool `json:",omitempty"`
	// IsRefused means that the program has only Problems, and no bundle.
	IsRefused bool `json:",omitempty"`
	// Split is that of the bundle.
	Split *split.Summary `json:",omitempty"`
	// Problems are of what is no document, though it was to be one.
	Problems diag.List `json:",omitempty"`
	// Traces are what the program traced when it was evaluated.
	Traces []lang.Trace `json:",omitempty"`
}

// New returns a Renderer that uses a session, which its caller closes, and a Maker
// for what is not in the cache. Without a session, which is nil, nothing is kept.
func New(s *cache.Session, m Maker) *Renderer {
	return &Renderer{session: s, make: m, known: check.Judgements{}, said: map[string]said{}}
}

// Render is frontend.Render of a program of the session's module.
func (r *Renderer) Render(ctx context.Context, o render.Options) (*render.Bundle, error) {
	question, err := json.Marshal([]any{"unit", o.Entry, o.Inputs, o.Offers, o.Namespace, o.FallbackNamespace, o.Settings, o.Optional, o.Probe})
	if err != nil {
		return nil, err
	}
	if r.session != nil {
		if b, reads, ok := r.session.Recall(string(question)); ok {
			if bundle, some, err := r.read(b, reads, o.FS); err == nil {
				if len(some.Traces) > 0 && r.Traced != nil {
					r.Traced(some.Traces)
				}
				return bundle, some.Problems.Err()
			}
		}
	}

	bundle, summary, err := r.renderParts(ctx, o, string(question))
	if !errors.Is(err, errWhole) {
		return bundle, err
	}

	b, reads, err := r.make(ctx, o)
	if err == nil && summary != nil {
		b, err = addSummary(b, summary)
	}
	if err != nil {
		return nil, err
	}
	if r.session != nil {
		r.session.Remember(string(question), reads, b)
	}
	bundle, some, err := r.read(b, reads, o.FS)
	if err != nil {
		return nil, err
	}
	return bundle, some.Problems.Err()
}

// read is the bundle that was made, whose judgements are kept at hand.
func (r *Renderer) read(b []byte, reads []lang.Read, module fs.FS) (bundle *render.Bundle, some said, err error) {
	bundle, head, err := decode(b)
	if err != nil {
		return nil, some, err
	}
	bundle.Reads = reads
	r.mu.Lock()
	defer r.mu.Unlock()
	some, ok := r.said[string(head)]
	if !ok {
		if err := json.Unmarshal(head, &some); err != nil {
			return nil, some, err
		}
		r.said[string(head)] = some
	}

	bundle.Split = some.Split
	some.Problems = slices.Clone(some.Problems)
	if some.IsRefused {
		return nil, some, nil
	}
	if some.IsUnjudged {
		r.deferJudging(bundle, module)
		return bundle, some, nil
	}

	for i, d := range bundle.Documents {
		j, ok := some.Judged[i]
		if !ok {
			j.Served = true
		}
		r.known[d.Object] = j
	}
	return bundle, some, nil
}

// deferJudging leaves a bundle to Judgements. The caller holds r.mu.
func (r *Renderer) deferJudging(b *render.Bundle, module fs.FS) {
	r.unjudged = append(r.unjudged, b.Documents...)
	r.module = module
}

// Judgements are of all documents that were rendered so far. The session and the module
// must still be open.
func (r *Renderer) Judgements() check.Judgements {
	r.mu.Lock()
	defer r.mu.Unlock()

	verdicts := &check.Cache{}
	if r.session != nil {
		verdicts.Store = r.session
	}
	for i, j := range judge(r.unjudged, r.module, verdicts) {
		r.known[r.unjudged[i].Object] = j
	}

	r.unjudged = nil
	return r.known
}

// encode is the bundle, and as JSON what there is to say of its documents.
func encode(b *render.Bundle, judged []check.Judgement, some said) ([]byte, error) {
	some.Judged = map[int]check.Judgement{}
	for i, j := range judged {
		if !j.Served || len(j.Problems)+len(j.Warnings) > 0 {
			some.Judged[i] = j
		}
	}
	head, err := encodeHead(some)
	if err != nil {
		return nil, err
	}
	return b.AppendBinary(head)
}

func encodeHead(some said) ([]byte, error) {
	head, err := json.Marshal(some)
	return append(binary.AppendUvarint(nil, uint64(len(head))), head...), err
}

// cutHead returns the JSON of an entry, and its bundle.
func cutHead(b []byte) (head, rest []byte, err error) {
	n, size := binary.Uvarint(b)
	if size <= 0 || n > uint64(len(b)-size) {
		return nil, nil, errDamaged
	}
	return b[size : size+int(n)], b[size+int(n):], nil
}

// decode is the bundle, and the judgements as they are written.
func decode(b []byte) (bundle *render.Bundle, judged []byte, err error) {
	judged, rest, err := cutHead(b)
	if err != nil {
		return nil, nil, err
	}
	bundle, rest, err = render.ParseBinary(rest)
	if err == nil && len(rest) > 0 {
		err = errDamaged
	}
	return bundle, judged, err
}
