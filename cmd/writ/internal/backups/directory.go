package backups

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// The kinds of backup in a directory. Each has its own retention, so that a poorer
// one never displaces a better one.
const kindFull, kindObjects, kindIncomplete = "full", "objects", "incomplete"

// A name has the cluster, a number, the time and the kind. The number gives the
// order, since a clock can jump.
var fileName = regexp.MustCompile(`^writ-([0-9a-f]{8})-(\d{6,9})-\d{8}T\d{6}Z\.(full|objects|incomplete)\.backup$`)

// directory holds the backups of a cluster, which is named by a prefix of kube-system's UID.
type directory struct{ path, cluster string }

type entry struct {
	path, cluster, kind string
	number              int
}

type targetPaths struct{ complete, incomplete string }

// list returns the cluster's backups, or all without a cluster, the newest first.
func (d directory) list() (entries []entry, _ error) {
	files, err := os.ReadDir(d.path)
	for _, f := range files {
		if m := fileName.FindStringSubmatch(f.Name()); m != nil && f.Type().IsRegular() && (d.cluster == "" || m[1] == d.cluster) {
			number, _ := strconv.Atoi(m[2])
			entries = append(entries, entry{filepath.Join(d.path, f.Name()), m[1], m[3], number})
		}
	}
	slices.Reverse(entries)
	slices.SortStableFunc(entries, func(a, b entry) int { return b.number - a.number })
	return entries, err
}

func (d directory) chooseNames(withVolumes bool, now time.Time) (targetPaths, error) {
	entries, err := d.list()
	number, kind := 1, kindObjects
	if len(entries) > 0 {
		number += entries[0].number
	}
	if withVolumes {
		kind = kindFull
	}
	name := func(kind string) string {
		return filepath.Join(d.path, fmt.Sprintf("writ-%s-%06d-%s.%s.backup", d.cluster, number, now.UTC().Format("20060102T150405Z"), kind))
	}
	return targetPaths{name(kind), name(kindIncomplete)}, err
}

// prune deletes all but the newest backups of the same kind as saved, and the
// incomplete ones that are older than every full one that stays.
func (d directory) prune(saved string, keep int) (deleted []string, _ error) {
	entries, err := d.list()
	kind, kept := fileName.FindStringSubmatch(filepath.Base(saved))[3], 0
	for _, e := range entries {
		if e.kind == kind && (kept < keep || e.path == saved) {
			kept++
		} else if e.kind == kind || kind == kindFull && e.kind == kindIncomplete && kept >= keep {
			if err := os.Remove(e.path); err != nil {
				return deleted, err
			}
			deleted = append(deleted, e.path)
		}
	}
	return deleted, err
}

// findLatest returns the newest full backup, or without one the newest of the objects.
// newer counts the backups that it passed over.
func (d directory) findLatest() (path string, newer int, _ error) {
	entries, err := d.list()
	if slices.ContainsFunc(entries, func(e entry) bool { return e.cluster != entries[0].cluster }) {
		return "", 0, fmt.Errorf("%s has backups of several clusters; name a file", d.path)
	}
	for _, kind := range []string{kindFull, kindObjects} {
		if i := slices.IndexFunc(entries, func(e entry) bool { return e.kind == kind }); i >= 0 {
			return entries[i].path, i, nil
		}
	}
	return "", 0, errors.Join(err, fmt.Errorf("%s has no complete backup; name a file", d.path))
}
