package fetch

import (
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
)

// storedChart is a chart in one module.
type storedChart struct {
	store   *store
	request lockfile.Request
}

// unavailableChart could not be downloaded, or lacks a required pin.
type unavailableChart struct {
	storedChart
	errs diag.List
}

// recordUnavailable defers a failure, since a later round or project may need the chart.
func (f *fetcher) recordUnavailable(s *store, request lockfile.Request, err error) {
	f.unavailable = append(f.unavailable, unavailableChart{storedChart{s, request}, diag.From(s.locate(err))})
}

// divideUnavailable separates the errors of the charts that something deploys from the rest.
func (f *fetcher) divideUnavailable() (needed, undeployed diag.List) {
	for _, c := range f.unavailable {
		if f.needed[c.storedChart] {
			needed = append(needed, c.errs...)
		} else {
			undeployed = append(undeployed, c.errs...)
		}
	}
	return needed, undeployed
}

// repeatForAllUses reports each unavailable chart wherever it is named, since each of these
// programs fails.
func (f *fetcher) repeatForAllUses() {
	for i, c := range f.unavailable {
		if len(c.errs) != 1 {
			continue
		}

		var errs diag.List
		for _, pos := range f.uses[c.storedChart] {
			d := c.errs[0]
			d.Pos = pos
			errs = append(errs, d)
		}
		f.unavailable[i].errs = diag.From(c.store.locate(errs))
	}
}
