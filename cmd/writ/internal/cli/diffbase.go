package cli

import (
	"cmp"
	"context"
	"io"
	"slices"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
)

// renderBase renders as much of a Git revision as it can. failures are by
// environment, where "" stands for all. err is set only if the revision, or the
// packages that it needs, are not available on this machine.
func (a *app) renderBase(ctx context.Context, revision, dir string, flags sourceFlags) (bundles map[string]*render.Bundle, failures map[string]diag.List, err error) {
	src, err := openRevision(ctx, revision, dir, flags)
	if src == nil {
		return nil, nil, err
	}
	failures = map[string]diag.List{}
	var missingPackages error
	fail := func(environment string, err error) {
		if slices.ContainsFunc(diag.From(err), func(d diag.Diagnostic) bool { return src.tree.hint(d.Hint, revision) != d.Hint }) {
			missingPackages = src.locate(err)
		} else {
			failures[environment] = append(failures[environment], diag.From(src.locate(err))...)
		}
	}
	bundles, err = a.silence().renderPartially(ctx, src.path, src.flags, fail)
	if err != nil {
		fail("", err)
	}
	return bundles, failures, cmp.Or(ctx.Err(), missingPackages)
}

// silence drops warnings, for files that nobody can edit.
func (a *app) silence() *app {
	quiet := *a
	quiet.err, quiet.live = io.Discard, false
	return &quiet
}

// renderPartially is rendering that reports failing units and invalid documents
// to fail, and returns all documents that it could get.
func (a *app) renderPartially(ctx context.Context, dir string, s sourceFlags, fail func(environment string, err error)) (map[string]*render.Bundle, error) {
	if err := s.openForComparison(dir); err != nil {
		return nil, err
	}
	s.failed = func(environment string, l diag.List) { fail(environment, l) }
	targets, bundles, judged, err := a.renderTargets(ctx, &s)
	if err != nil {
		return nil, err
	}
	for i, b := range bundles {
		if b == nil {
			bundles[i] = render.FromObjects(nil)
		}
	}
	all, err := s.merge(targets, bundles, judged)
	out := map[string]*render.Bundle{}
	for _, r := range all {
		out[r.Environment] = r.Bundle
		if _, err := check.Bundle(ctx, r.Bundle, check.Options{Anywhere: true, Known: judged, Definitions: s.definitions}); err != nil {
			fail(r.Environment, s.locate(err))
		}
	}
	return out, err
}
