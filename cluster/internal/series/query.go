package series

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/index"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/writ-dev/writ/cluster/alerting"
)

// View is the series of some tenants.
type View struct {
	Store   *Store
	Tenants []string
	// MaxSeries bounds what one query selects from any two hours; 0 is no bound.
	MaxSeries int
}

// maxChunks bounds what one query of a bounded View selects in all.
const maxChunks = 200_000

// Querier implements storage.Queryable.
func (v View) Querier(first, last int64) (storage.Querier, error) {
	q := &querier{View: v, first: first, last: last}
	q.Tenants = slices.Sorted(slices.Values(v.Tenants))
	v.Store.mu.RLock()
	defer v.Store.mu.RUnlock()
	q.head = v.Store.head
	for _, b := range v.Store.blocks {
		if b.first <= last && b.last >= first {
			b.readers.Add(1)
			q.blocks = append(q.blocks, b)
		}
	}
	return q, nil
}

// querier serves one query, on one goroutine.
type querier struct {
	View
	first, last int64
	head        *head
	blocks      []*block
	// series and chunks count what earlier selectors found.
	series, chunks int
}

// selection is one selector of a query.
type selection struct {
	*querier
	first, last int64
	matchers    []*labels.Matcher
}

func (q *querier) Select(ctx context.Context, _ bool, hints *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
	s := &selection{q, q.first, q.last, matchers}
	if hints != nil {
		s.first, s.last = hints.Start, hints.End
	}
	found, err := q.head.selectSeries(ctx, s, q.Store.mu.RLocker())
	sets, most := []storage.SeriesSet{alerting.NewSeriesSet(found)}, len(found)
	for _, b := range q.blocks {
		if err == nil && s.overlaps(b.first, b.last) {
			found, err = b.selectSeries(ctx, s)
			sets, most = append(sets, alerting.NewSeriesSet(found)), max(most, len(found))
		}
	}
	if err != nil {
		return storage.ErrSeriesSet(err)
	}
	q.series += most
	return storage.NewMergeSeriesSet(sets, 0, storage.ChainedSeriesMerge)
}

// listCandidates narrows the series by tenant, and by the matchers that list their values.
func (s *selection) listCandidates(find func(name string, values ...string) (index.Postings, error)) (index.Postings, error) {
	tenants, err := find(labelTenant, s.Tenants...)
	all := []index.Postings{tenants}
	for _, m := range s.matchers {
		if err == nil && m.Type == labels.MatchEqual && m.Value != "" {
			var one index.Postings
			one, err = find(m.Name, m.Value)
			all = append(all, one)
		}
	}
	if err != nil {
		return nil, err
	}
	return index.Intersect(all...), nil
}

func (s *selection) overlaps(first, last int64) bool { return first <= s.last && last >= s.first }

func (s *selection) matches(l labels.Labels) bool {
	return !slices.ContainsFunc(s.matchers, func(m *labels.Matcher) bool { return !m.Matches(l.Get(m.Name)) })
}

func (s *selection) add(found []storage.Series, l labels.Labels, chunk chunkenc.Chunk) ([]storage.Series, error) {
	if s.chunks++; s.MaxSeries > 0 && (s.series+len(found) >= s.MaxSeries || s.chunks > maxChunks) {
		return nil, fmt.Errorf("the query selects more than %d series, or more than %d two-hour chunks; add label matchers or shorten the range", s.MaxSeries, maxChunks)
	}
	visible := labels.NewBuilder(l).Del(labelTenant, labelDeclared).Labels()
	return append(found, &storage.SeriesEntry{Lset: visible, SampleIteratorFn: chunk.Iterator}), nil
}

func (*querier) LabelValues(context.Context, string, *storage.LabelHints, ...*labels.Matcher) ([]string, annotations.Annotations, error) {
	return nil, nil, errors.ErrUnsupported // the engine only selects
}

func (*querier) LabelNames(context.Context, *storage.LabelHints, ...*labels.Matcher) ([]string, annotations.Annotations, error) {
	return nil, nil, errors.ErrUnsupported
}

func (q *querier) Close() error {
	for _, b := range q.blocks {
		b.readers.Done()
	}
	q.blocks = nil
	return nil
}
