package alerting

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"
)

// maxSamples bounds a Samples.
const maxSamples = 100_000

// Samples holds series for a test of rules. They start at Unix time 0.
type Samples struct {
	series []promql.Series // sorted by labels
	count  int
}

// Add parses a series in promtool's notation, such as `up{pod="a"}` and "1+1x10 _ stale",
// and returns its metric's name. It gets the subject's labels unless it has its own.
func (s *Samples) Add(subject Subject, series, values string, step time.Duration) (metric string, err error) {
	added, err := s.parse(series, values, step)
	if err != nil {
		return "", err
	}

	added.Metric = addSubject(subject, added.Metric)
	return added.Metric.Get(LabelMetric), s.insert(added)
}

func (s *Samples) parse(series, values string, step time.Duration) (promql.Series, error) {
	if strings.Contains(values, "{") {
		return promql.Series{}, errors.New("native histograms are not supported")
	}

	// The parser allocates whatever a repetition asks for.
	for word := range strings.FieldsSeq(values) {
		s.count++
		for _, times := range strings.Split(word, "x")[1:] {
			n, err := strconv.ParseUint(times, 10, 64)
			if err != nil {
				return promql.Series{}, fmt.Errorf("%q needs a decimal count after x", word)
			}
			s.count += int(min(n, maxSamples))
		}
		if s.count > maxSamples {
			return promql.Series{}, fmt.Errorf("a test has at most %d samples", maxSamples)
		}
	}

	own, err := NewParser().ParseMetric(series)
	if err != nil {
		return promql.Series{}, err
	}
	_, sequence, err := NewParser().ParseSeriesDesc("{} " + values)
	switch {
	case err != nil:
		return promql.Series{}, fmt.Errorf("invalid values: %w", err)
	case len(sequence) == 0 || !own.Has(LabelMetric):
		return promql.Series{}, errors.New("a series needs a metric name and values")
	}

	added := promql.Series{Metric: own}
	for i, v := range sequence {
		if !v.Omitted {
			added.Floats = append(added.Floats, promql.FPoint{T: int64(i) * step.Milliseconds(), F: v.Value})
		}
	}
	return added, nil
}

func addSubject(subject Subject, own labels.Labels) labels.Labels {
	b := labels.NewBuilder(own)
	for name, value := range subject.Labels() {
		if isForeign := own.Has(LabelWorkload) && own.Get(LabelWorkload) != subject.Workload.Name; !own.Has(name) && (name == LabelNamespace || !isForeign) {
			b.Set(name, value)
		}
	}
	if !own.Has(LabelJob) && !IsOfPlatform(own.Get(LabelMetric)) {
		b.Set(LabelJob, b.Get(LabelWorkload))
	}
	return b.Labels()
}

func (s *Samples) insert(added promql.Series) error {
	i, exists := slices.BinarySearchFunc(s.series, added, func(a, b promql.Series) int { return labels.Compare(a.Metric, b.Metric) })
	if exists {
		return fmt.Errorf("another series also has the labels %s", added.Metric)
	}
	s.series = slices.Insert(s.series, i, added)
	return nil
}

// Querier implements storage.Queryable.
func (s *Samples) Querier(from, to int64) (storage.Querier, error) {
	byTime := func(p promql.FPoint, t int64) int { return cmp.Compare(p.T, t) }
	return &storage.MockQuerier{SelectMockFunction: func(_ bool, _ *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
		var found []storage.Series
		for _, series := range s.series {
			if labels.Selector(matchers).Matches(series.Metric) {
				first, _ := slices.BinarySearchFunc(series.Floats, from, byTime)
				series.Floats = series.Floats[first:] // its iterator seeks linearly
				found = append(found, promql.NewStorageSeries(series))
			}
		}
		return NewSeriesSet(found)
	}}, nil
}

type sortedSet struct {
	rest    []storage.Series
	current storage.Series
}

// NewSeriesSet sorts series, and returns them as the result of a selector.
func NewSeriesSet(series []storage.Series) storage.SeriesSet {
	slices.SortFunc(series, func(a, b storage.Series) int { return labels.Compare(a.Labels(), b.Labels()) })
	return &sortedSet{rest: series}
}

func (s *sortedSet) Next() bool {
	if len(s.rest) == 0 {
		return false
	}
	s.current, s.rest = s.rest[0], s.rest[1:]
	return true
}

func (s *sortedSet) At() storage.Series              { return s.current }
func (*sortedSet) Err() error                        { return nil }
func (*sortedSet) Warnings() annotations.Annotations { return nil }
