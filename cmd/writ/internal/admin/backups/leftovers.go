package backups

import (
	"context"
	"errors"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

// abandonedAge is when an upload is taken to belong to a killed run, not to a concurrent one.
const abandonedAge = 24 * time.Hour

// stagingName matches the temporary objects of earlier releases.
var stagingName = regexp.MustCompile(`^\.writ-\d{8}T\d{6}Z-[A-Z2-7]+\.tmp$`)

func (b *bucket) warnOfLeftovers(dir string, err error) {
	if err != nil {
		b.ui.Warnf("the remains of interrupted backups may stay in %s: %v", dir, err)
	}
}

// removeLeftovers deletes the temporary objects and the unfinished uploads of killed runs.
func (b *bucket) removeLeftovers(ctx context.Context, dir string, targets targetPaths) error {
	names, errs := b.list(ctx, dir)
	for _, name := range names {
		if stagingName.MatchString(name) && hasOldName(name) {
			errs = errors.Join(errs, b.deleteObject(ctx, dir+name))
		}
	}

	uploads, err := b.client.ListUnfinished(ctx, b.toKey(dir))
	for _, u := range uploads {
		path := b.root + u.Key
		name := strings.TrimPrefix(path, dir)
		isGenerated := stagingName.MatchString(name) || fileName.MatchString(name)
		isTarget := path == targets.complete || path == targets.incomplete
		isOld := !u.Initiated.IsZero() && time.Since(u.Initiated) > abandonedAge
		if (isGenerated && hasOldName(name)) || (isTarget && isOld) {
			errs = errors.Join(errs, b.client.Abort(ctx, u))
		}
	}
	return errors.Join(errs, err)
}

// removeUnverified follows a verified backup. It deletes the old markers that have no backup,
// and the old unverified backups that a verified backup supersedes.
func (b *bucket) removeUnverified(ctx context.Context, dir string) (errs error) {
	names, err := b.list(ctx, dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if backup, isMarker := cutMarkerSuffix(name); isMarker && hasOldName(name) && !slices.Contains(names, backup) {
			errs = errors.Join(errs, b.deleteObject(ctx, dir+name))
		}
	}

	entries, err := directory{store: b, path: dir}.classify(ctx, names)
	for i, e := range entries {
		if e.kind != kindUnverified || !hasOldName(path.Base(e.path)) || !isSupersededByAny(e, entries[:i]) {
			continue
		}

		if err := b.deleteObject(ctx, e.path); err != nil {
			errs = errors.Join(errs, err)
		} else {
			b.ui.Step("deleted", "%s, which was never verified", e.path)
		}
	}
	return errors.Join(errs, err)
}

// isSupersededByAny reports whether a newer backup has all that an unverified backup could have.
func isSupersededByAny(unverified entry, newer []entry) bool {
	intendedKind := fileName.FindStringSubmatch(path.Base(unverified.path))[3]
	return slices.ContainsFunc(newer, func(e entry) bool {
		return e.cluster == unverified.cluster && (e.kind == kindFull || e.kind == intendedKind)
	})
}

// hasOldName goes by the time in a name, because not all servers report when an upload
// began. They refuse a client whose clock is far off.
func hasOldName(name string) bool {
	started, err := time.Parse(timeLayout, regexp.MustCompile(`\d{8}T\d{6}Z`).FindString(name))
	return err == nil && time.Since(started) > abandonedAge
}
