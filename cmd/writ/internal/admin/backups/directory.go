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

type targetPaths struct{ complete, incomplete string }

// list returns the cluster's backups, or all without a cluster, the newest first.
func (d directory) list(ctx context.Context) (entries []entry, _ error) {
	names, err := d.store.list(ctx, d.path)
	if err != nil {
		return nil, err
	}

	slices.Sort(names)
	for _, name := range names {
		if m := fileName.FindStringSubmatch(name); m != nil && (d.cluster == "" || m[1] == d.cluster) {
			number, _ := strconv.Atoi(m[2])
			entries = append(entries, entry{d.store.join(d.path, name), m[1], m[3], number})
		}
	}
	slices.Reverse(entries)
	slices.SortStableFunc(entries, func(a, b entry) int { return b.number - a.number })
	return entries, nil
}

func (d directory) chooseNames(ctx context.Context, withVolumes bool, now time.Time) (targetPaths, error) {
	entries, err := d.list(ctx)
	number, kind := 1, kindObjects
	if len(entries) > 0 {
		number += entries[0].number
	}
	if withVolumes {
		kind = kindFull
	}
	name := func(kind string) string {
		return d.store.join(d.path, fmt.Sprintf("writ-%s-%06d-%s.%s.backup", d.cluster, number, now.UTC().Format(timeLayout), kind))
	}
	return targetPaths{name(kind), name(kindIncomplete)}, err
}

// findLatest returns the newest full backup, or without one the newest of the objects.
// newer counts the backups that it passed over.
func (d directory) findLatest(ctx context.Context) (path string, newer int, _ error) {
	entries, err := d.list(ctx)
	if err != nil {
		return "", 0, err
	}

	if slices.ContainsFunc(entries, func(e entry) bool { return e.cluster != entries[0].cluster }) {
		return "", 0, fmt.Errorf("%s has backups of several clusters; name a file", d.path)
	}
	for _, kind := range []string{kindFull, kindObjects} {
		if i := slices.IndexFunc(entries, func(e entry) bool { return e.kind == kind }); i >= 0 {
			return entries[i].path, i, nil
		}
	}
	return "", 0, fmt.Errorf("%s has no complete backup; name a file", d.path)
}
