package fetch

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/lang/tool"
)

const parallelDownloads = 4

// download is the attempt to get one chart.
type download struct {
	lockfile.Use
	// pinned is zero if the lock has no entry.
	pinned, got lockfile.Chart
	archive     []byte
	err         error
	// isLocal means that writ.lock does not get the pin.
	isLocal bool
}

// downloadCharts gets the charts that are missing, and reports whether rendering may now
// give another result. Each failure is recorded, and leaves the other downloads alone.
func (f *fetcher) downloadCharts(ctx context.Context, s *store, uses []lockfile.Use) (changed bool, _ error) {
	var downloads []*download
	var g errgroup.Group
	g.SetLimit(parallelDownloads)
	for _, use := range uses {
		chart := storedChart{s, use.Request}
		f.needed[chart] = f.needed[chart] || !use.IsUndeployed
		if !slices.Contains(f.uses[chart], use.Pos) {
			f.uses[chart] = append(f.uses[chart], use.Pos)
		}
		if s.tried[use.Request] {
			continue
		}
		s.tried[use.Request] = true
		pinned, isPinned := s.lock.GetChart(use.Request)
		isLocal := !isPinned && f.Locked
		if isLocal && !f.mayPinLocally(s, use) {
			f.recordUnavailable(s, use.Request, newUnpinnedError(use.Pos, "the chart "+use.String()))
			continue
		}
		if isLocal {
			pinned, isPinned = s.findLocalPin(use.Request)
		}

		archive, isPresent := s.readArchive(pinned)
		if isPresent && !f.Update && tool.VerifyVersion(pinned, archive) == nil {
			if isLocal {
				f.fail(s, s.pinLocally(pinned))
				changed = true
			}
			continue
		}

		d := &download{Use: use, pinned: pinned, isLocal: isLocal}
		downloads = append(downloads, d)
		g.Go(func() error {
			request := d.Request
			if isPinned && !f.Update {
				if request.Constraint = pinned.Version; pinned.Manifest != "" {
					request.Constraint = pinned.Manifest
				}
			}
			d.got, d.archive, d.err = f.pullChart(ctx, request)
			return nil
		})
	}
	_ = g.Wait() // each download has its own error
	for _, d := range downloads {
		if d.err != nil && ctx.Err() != nil {
			continue
		}
		err := f.keepChart(s, d)
		if d.err != nil {
			f.recordUnavailable(s, d.Request, err)
		} else {
			f.fail(s, err)
		}
		changed = changed || err == nil
	}
	return changed, ctx.Err()
}

// mayPinLocally reports whether Options.Locked accepts a chart that writ.lock lacks.
func (f *fetcher) mayPinLocally(s *store, use lockfile.Use) bool {
	if use.IsForWrit {
		return false
	}

	isExact := parseVersion(use.Constraint) != nil || lockfile.IsDigest(use.Constraint)
	isBump := isExact && slices.ContainsFunc(s.lock.Charts, func(c lockfile.Chart) bool { return isSameChart(c.Request, use.Request) })
	return f.isComparison || (f.AcceptsBumps && isBump)
}

// pullChart repeats the error of an earlier attempt in the same comparison.
func (f *fetcher) pullChart(ctx context.Context, request lockfile.Request) (lockfile.Chart, []byte, error) {
	if !f.isComparison {
		return f.helm.pullChart(ctx, request)
	}
	if earlier, hasFailed := f.failed.Load(request); hasFailed {
		return lockfile.Chart{}, nil, earlier.(error)
	}

	chart, archive, err := f.helm.pullChart(ctx, request)
	if err != nil {
		f.failed.Store(request, err)
	}
	return chart, archive, err
}

// keepChart verifies, stores and pins a download.
func (f *fetcher) keepChart(s *store, d *download) error {
	if d.err != nil {
		return describeFailure(d.Pos, "the chart "+d.String(), d.err,
			"check the URL and the version; for a private repository, run 'helm repo add' or 'helm registry login' first")
	}
	d.got.Request = d.Request
	what := d.Repository + "/" + d.Name + " " + d.got.Version
	isPinned := d.pinned.Digest != ""
	mayDiffer := f.Update && (d.got.Version != d.pinned.Version || d.got.Manifest != "")
	if isPinned && d.got.Digest != d.pinned.Digest && !mayDiffer {
		return newMismatchError(d.Pos, d.pinned.Pos, "the chart "+what, d.got.Digest, d.pinned.Digest)
	}
	if err := s.writeArchive(d.got, d.archive); err != nil {
		return err
	}
	if d.isLocal {
		what += ", which " + lockfile.Name + " does not pin"
		if err := s.pinLocally(d.got); err != nil {
			return err
		}
	} else if d.got.Digest != d.pinned.Digest || f.Update && d.got.Version != d.pinned.Version {
		if err := s.addPin(func(lock *lockfile.File) { lock.SetChart(d.got) }); err != nil {
			return err
		}
	}
	f.reportDownload(what)
	return nil
}

// describeFailure reports a failed download at pos, with the hint of err if it has one.
func describeFailure(pos diag.Position, what string, err error, hint string) error {
	errs := newError(pos, hint, "cannot download %s: %v", what, err)
	if d, ok := errors.AsType[diag.Diagnostic](err); ok {
		errs[0].Hint = d.Hint
		if d.Code != "" {
			errs[0].Code = d.Code
		}
	}
	return errs
}
