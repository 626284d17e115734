package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cmd/writ/internal/source/fetch"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// loadFetching calls load. If a revision then lacks downloads, it fetches them and calls load
// again. Fetching first would render each revision twice, although most need nothing new.
func (s *side) loadFetching(ctx context.Context, c project.Config, o Sources, load func() error) error {
	err := load()
	if o.Fetch == nil || s.checkout == nil || ctx.Err() != nil || (err == nil && !s.mayLackDownloads()) {
		return err
	}

	// Each checkout gets the pins and downloads that the other side has added since.
	write := selectWriter(o.Head)
	t, err := checkOut(ctx, write, s.checkout.name, c)
	if err != nil {
		return err
	}

	warnings, err := fetch.Revision(ctx, t.config, fetch.Checkout{Name: t.name, FindHome: t.findHome}, *o.Fetch)
	o.Fetch.UI.Warn(diag.From(t.locatePositions(warnings.Err())))
	if s.unfetched, err = divideFetchError(err, t.name); err != nil {
		return err
	}

	if s.checkout, err = checkOut(ctx, write, t.name, c); err != nil {
		return err
	}
	clear(s.members)
	return load()
}

// divideFetchError separates the failures of single downloads from an error that ends the fetch.
func divideFetchError(err error, revision string) (failures diag.List, _ error) {
	if list, isFinding := errors.AsType[diag.List](err); isFinding || err == nil {
		return list, nil
	}
	return nil, fmt.Errorf("fetch for %s: %w", cmp.Or(revision, "the working tree"), err)
}

// mayLackDownloads reports whether a fetch could change what the side renders. A missing package
// can look like any other error of CUE or Jsonnet.
func (s *side) mayLackDownloads() bool {
	isUnfetched := func(d diag.Diagnostic) bool { return d.Cause == diag.NotFetched || d.Cause == diag.NotInstalled }
	mayLackPackage := func(b project.Build) bool {
		isProgram := b.Language == render.CUE || b.Language == render.Jsonnet || b.IsDeclared
		return b.Failed && (isProgram || slices.ContainsFunc(b.Errors, isUnfetched))
	}

	return slices.ContainsFunc(s.listMembers(), func(m *member) bool {
		hasFinding := m.report != nil && slices.ContainsFunc(m.report.Findings, func(f check.Finding) bool { return isUnfetched(f.Diagnostic) })
		return m.isBroken() || hasFinding || slices.ContainsFunc(m.builds, mayLackPackage) || slices.ContainsFunc(m.listErrors(), isUnfetched)
	})
}

// listUnexplainedDownloads returns the failures of downloads that no program has noticed, such
// as an archive that does not match its digest.
func (s *side) listUnexplainedDownloads() diag.List {
	if len(s.config.Only) > 0 {
		return nil
	}

	errs := s.listErrors()
	return slices.DeleteFunc(diag.From(s.locateError(slices.Clone(s.unfetched).Err())), func(failure diag.Diagnostic) bool {
		return slices.ContainsFunc(errs, func(d diag.Diagnostic) bool { return d.Pos == failure.Pos })
	})
}
