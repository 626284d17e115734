// Package metricstest gives a test's server a history of metrics.
package metricstest

import (
	"errors"
	"path/filepath"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/writ-dev/writ/cluster/internal/series"
)

// Add records one value. The labels are pairs of names and values.
type Add func(metric string, value float64, labels ...string)

// Record calls collect at each step from start until now, and stores what it adds in the
// data directory of a server that is not running. Only a user who may list all pods sees it.
func Record(data string, start time.Time, step time.Duration, collect func(at time.Time, add Add)) error {
	store, err := series.Open(series.Options{Dir: filepath.Join(data, "metrics")})
	if err != nil {
		return err
	}
	for at, now := start, time.Now(); at.Before(now); at = at.Add(step) {
		var samples []series.Sample
		collect(at, func(metric string, value float64, pairs ...string) {
			samples = append(samples, series.Sample{Labels: labels.FromStrings(append([]string{"__name__", metric}, pairs...)...), Value: value})
		})
		store.Append(series.Group{Tenant: "cluster"}, at, samples)
	}
	return errors.Join(store.Err(), store.Close())
}
