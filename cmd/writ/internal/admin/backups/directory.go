package backups

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// The kinds of backup in a directory. Each has its own retention, so that a poorer
// one never displaces a better one.
const kindFull, kindObjects, kindIncomplete = "full", "objects", "incomplete"

// kindUnverified is the kind of an upload without its marker. Retention does not count it.
const kindUnverified = "unverified"

const timeLayout = "20060102T150405Z"

// A name has the cluster, a number, the time and the kind. The number gives the
// order, since a clock can jump.
var fileName = regexp.MustCompile(`^writ-([0-9a-f]{8})-(\d{6,9})-\d{8}T\d{6}Z\.(full|objects|incomplete)\.backup$`)

// directory holds the backups of a cluster, which is named by a prefix of kube-system's UID.
type directory struct {
	store         storage
	path, cluster string
}

type entry struct {
	path, cluster, kind string
	number              int
}

type targetPaths struct {
	complete, incomplete string
	// isNumbered is true for the paths that chooseNames made.
	isNumbered bool
}

// list returns the cluster's verified backups, or all without a cluster, the newest first.
func (d directory) list(ctx context.Context) ([]entry, error) {
	entries, err := d.listWithUnverified(ctx)
	return slices.DeleteFunc(entries, func(e entry) bool { return e.kind == kindUnverified }), err
}

func (d directory) listWithUnverified(ctx context.Context) ([]entry, error) {
	names, err := d.store.list(ctx, d.path)
	if err != nil {
		return nil, err
	}
	return d.classify(ctx, names)
}

// parseNames returns the entries that names describe, the newest first, each with the kind in its name.
func (d directory) parseNames(names []string) (entries []entry) {
	for _, name := range slices.Sorted(slices.Values(names)) {
		if m := fileName.FindStringSubmatch(name); m != nil && (d.cluster == "" || m[1] == d.cluster) {
			number, _ := strconv.Atoi(m[2])
			entries = append(entries, entry{d.store.join(d.path, name), m[1], m[3], number})
		}
	}
	slices.Reverse(entries)
	slices.SortStableFunc(entries, func(a, b entry) int { return b.number - a.number })
	return entries
}

// chooseNames numbers the next backup after all names, also those of unverified backups and of markers.
func (d directory) chooseNames(ctx context.Context, withVolumes bool, now time.Time) (targetPaths, error) {
	names, err := d.store.list(ctx, d.path)
	for i, name := range names {
		names[i], _ = cutMarkerSuffix(name)
	}

	number, kind := 1, kindObjects
	if entries := d.parseNames(names); len(entries) > 0 {
		number += entries[0].number
	}
	if withVolumes {
		kind = kindFull
	}
	name := func(kind string) string {
		return d.store.join(d.path, fmt.Sprintf("writ-%s-%06d-%s.%s.backup", d.cluster, number, now.UTC().Format(timeLayout), kind))
	}
	return targetPaths{complete: name(kind), incomplete: name(kindIncomplete), isNumbered: true}, err
}

// findLatest returns the newest full backup, or without one the newest of the objects.
// newer holds the backups that it passed over, and older the rest.
func (d directory) findLatest(ctx context.Context) (path string, newer, older []entry, _ error) {
	entries, err := d.listWithUnverified(ctx)
	if err != nil {
		return "", nil, nil, err
	}

	if slices.ContainsFunc(entries, func(e entry) bool { return e.cluster != entries[0].cluster }) {
		return "", nil, nil, fmt.Errorf("%s has backups of several clusters; name a file", d.path)
	}
	for _, kind := range []string{kindFull, kindObjects} {
		if i := slices.IndexFunc(entries, func(e entry) bool { return e.kind == kind }); i >= 0 {
			return entries[i].path, entries[:i], entries[i+1:], nil
		}
	}
	if len(entries) > 0 {
		return "", nil, nil, fmt.Errorf("%s has no complete backup; name a file, such as %s, which is %s", d.path, entries[0].path, entries[0].kind)
	}
	return "", nil, nil, fmt.Errorf("%s has no complete backup; name a file", d.path)
}
