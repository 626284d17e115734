package series

import (
	"context"
	"math"
	"slices"
	"sync"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/chunks"
	"github.com/prometheus/prometheus/tsdb/index"
	"github.com/prometheus/prometheus/tsdb/record"
)

// labelDeclared marks the series of a Declared group, so that a journal restores the counts.
const labelDeclared = "__declared__"

// head has the samples that are not in a block yet. The Store locks it.
type head struct {
	first, last int64
	// series are by their reference.
	series   []*headSeries
	byHash   map[uint64][]*headSeries
	postings *index.MemPostings
	counts   map[Group]int
	declared int
}

// headSeries has one chunk: two hours are only 480 samples.
type headSeries struct {
	ref         chunks.HeadSeriesRef
	labels      labels.Labels
	chunk       *chunkenc.XORChunk
	appender    chunkenc.Appender
	first, last int64
}

// batch is the outcome of appendGroup.
type batch struct {
	series  []record.RefSeries
	samples []record.RefSample
	live    []labels.Labels
	dropped []labels.Labels
}

func newHead() *head {
	return &head{first: math.MaxInt64, last: math.MinInt64, byHash: map[uint64][]*headSeries{}, postings: index.NewMemPostings(), counts: map[Group]int{}}
}

// appendGroup adds samples, and a staleness marker to each previous series that has none.
func (h *head) appendGroup(g Group, t int64, samples []Sample, previous []labels.Labels) (b batch) {
	add := func(l labels.Labels, v float64) *headSeries {
		s := h.find(l)
		if s == nil {
			if h.counts[g] >= MaxGroupSeries || g.Declared && h.declared >= MaxDeclaredSeries {
				return nil
			}
			s = h.create(l)
			b.series = append(b.series, record.RefSeries{Ref: s.ref, Labels: l})
		}
		if h.append(s, t, v) {
			b.samples = append(b.samples, record.RefSample{Ref: s.ref, T: t, V: v})
		}
		return s
	}
	builder := labels.NewBuilder(labels.EmptyLabels())
	for _, sample := range samples {
		builder.Reset(sample.Labels)
		if builder.Set(labelTenant, g.Tenant).Del(labelDeclared); g.Declared {
			builder.Set(labelDeclared, "1")
		}
		if s := add(builder.Labels(), sample.Value); s == nil {
			b.dropped = append(b.dropped, sample.Labels)
		} else {
			b.live = append(b.live, s.labels)
		}
	}
	for _, l := range previous {
		add(l, math.Float64frombits(value.StaleNaN))
	}
	return b
}

func (h *head) find(l labels.Labels) *headSeries {
	for _, s := range h.byHash[l.Hash()] {
		if labels.Equal(s.labels, l) {
			return s
		}
	}
	return nil
}

func (h *head) create(l labels.Labels) *headSeries {
	s := &headSeries{ref: chunks.HeadSeriesRef(len(h.series)), labels: l, chunk: chunkenc.NewXORChunk(), first: math.MaxInt64, last: math.MinInt64}
	s.appender, _ = s.chunk.Appender() // an empty chunk has one
	h.series = append(h.series, s)
	h.byHash[l.Hash()] = append(h.byHash[l.Hash()], s)
	h.postings.Add(storage.SeriesRef(s.ref)+1, l) // postings start at 1
	g := Group{l.Get(labelTenant), l.Has(labelDeclared)}
	if h.counts[g]++; g.Declared {
		h.declared++
	}
	return s
}

// append ignores a sample that is not later than the last one.
func (h *head) append(s *headSeries, t int64, v float64) bool {
	if t <= s.last || s.chunk.NumSamples() == math.MaxUint16 {
		return false
	}
	s.appender.Append(0, t, v)
	s.first, s.last, h.first, h.last = min(s.first, t), t, min(h.first, t), max(h.last, t)
	return true
}

// selectSeries holds the lock only briefly, because matchers can be slow.
func (h *head) selectSeries(ctx context.Context, q *selection, lock sync.Locker) (found []storage.Series, _ error) {
	var candidates []*headSeries
	lock.Lock()
	refs, _ := q.listCandidates(func(name string, values ...string) (index.Postings, error) {
		return h.postings.Postings(ctx, name, values...), nil
	})
	for refs.Next() {
		if s := h.series[refs.At()-1]; q.overlaps(s.first, s.last) {
			candidates = append(candidates, s)
		}
	}
	lock.Unlock()
	for _, s := range candidates {
		err := ctx.Err()
		if err == nil && q.matches(s.labels) {
			chunk := new(chunkenc.XORChunk)
			lock.Lock()
			chunk.Reset(slices.Clone(s.chunk.Bytes()))
			lock.Unlock()
			found, err = q.add(found, s.labels, chunk)
		}
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}
