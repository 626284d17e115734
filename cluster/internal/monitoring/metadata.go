package monitoring

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/writ-dev/writ/cluster/alerting"
)

// listMetadata serves series, labels and label/NAME/values. The default range is the last hour.
func (q *query) listMetadata(ctx context.Context, path string) error {
	end, endErr := q.readTime("end", time.Now())
	start, startErr := q.readTime("start", end.Add(-time.Hour))
	selectors, err := alerting.NewParser().ParseMetricSelectors(q.Form["match[]"])
	if err != nil {
		return newBadData("invalid parameter \"match[]\": %w", err)
	} else if err := cmp.Or(endErr, startErr, q.authorizeSelectors(selectors)); err != nil {
		return err
	} else if len(selectors) == 0 {
		if path == "series" {
			return newBadData("the parameter match[] is required")
		}
		selectors = [][]*labels.Matcher{nil}
	}
	querier, err := q.view.Querier(start.UnixMilli(), end.UnixMilli())
	if err != nil {
		return err
	}
	defer querier.Close()
	var sets []storage.SeriesSet
	for _, matchers := range selectors {
		sets = append(sets, querier.Select(ctx, true, nil, matchers...))
	}
	found, words := []labels.Labels{}, map[string]bool{}
	set := storage.NewMergeSeriesSet(sets, 0, storage.ChainedSeriesMerge)
	for set.Next() {
		found = append(found, set.At().Labels())
		set.At().Labels().Range(func(l labels.Label) {
			if path == "labels" {
				words[l.Name] = true
			} else if l.Name == strings.TrimSuffix(strings.TrimPrefix(path, "label/"), "/values") {
				words[l.Value] = true
			}
		})
	}
	if err := set.Err(); err != nil {
		return err
	} else if path == "series" {
		return sendData(q.w, found, nil)
	}
	return sendData(q.w, append([]string{}, slices.Sorted(maps.Keys(words))...), nil)
}
