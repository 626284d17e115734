package logarchive

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/writ-dev/writ/cluster/api"
)

// Trim keeps the archive within its limit and the disk's, and reports whether it
// dropped anything. It takes the oldest files of the largest workload in the largest namespace.
func (a *Archive) Trim() bool {
	a.load()
	a.writing.Lock()
	defer a.writing.Unlock()
	limit := a.o.MaxBytes
	if spare, err := a.o.SpareBytes(); err == nil {
		limit = max(0, min(limit, a.size+spare))
	}
	if a.size <= limit {
		return false
	}
	// The margin saves a pass over the index for each new file.
	victims, namespaces := map[string]bool{}, map[string]bool{}
	a.mu.Lock()
	for _, v := range a.selectVictims(a.size - limit + limit/20) {
		victims[v.path], namespaces[v.owner.NamespaceUID] = true, true
		a.extendTrimmed(v.owner, v.span)
	}
	a.mu.Unlock()
	// The record comes first, unless the disk has no space for it yet.
	maps.DeleteFunc(namespaces, func(namespace string, _ bool) bool { return a.saveTrimmed(namespace) })
	a.remove(func(s segment) bool { return victims[s.path] })
	for namespace := range namespaces {
		a.saveTrimmed(namespace)
	}
	return len(victims) > 0
}

type victim struct {
	segment
	owner api.LogOwner
}

// share is what a namespace, or a workload in it, has in the archive.
type share struct {
	size     int64
	parts    map[string]*share
	segments []victim
}

func (s *share) addPart(name string, size int64) *share {
	if s.parts[name] == nil {
		s.parts[name] = &share{parts: map[string]*share{}}
	}
	s.parts[name].size += size
	return s.parts[name]
}

func (s *share) findLargest() *share {
	largest := &share{}
	for _, part := range s.parts {
		if part.size > largest.size {
			largest = part
		}
	}
	return largest
}

// selectVictims returns segments that add up to excess. a.mu is held.
func (a *Archive) selectVictims(excess int64) (victims []victim) {
	node := share{parts: map[string]*share{}}
	for _, p := range a.archived {
		for _, s := range p.segments {
			workload := node.addPart(p.owner.NamespaceUID, s.cost()).addPart(getWorkload(p.owner), s.cost())
			workload.segments = append(workload.segments, victim{s, p.owner})
		}
	}
	for _, namespace := range node.parts {
		for _, workload := range namespace.parts {
			slices.SortFunc(workload.segments, func(a, b victim) int { return a.Last.Compare(b.Last) })
		}
	}
	for excess > 0 {
		namespace := node.findLargest()
		workload := namespace.findLargest()
		if len(workload.segments) == 0 {
			break
		}
		v := workload.segments[0]
		victims, workload.segments = append(victims, v), workload.segments[1:]
		excess, namespace.size, workload.size = excess-v.cost(), namespace.size-v.cost(), workload.size-v.cost()
	}
	return victims
}

// Expire drops what is older than api.LogRetention.
func (a *Archive) Expire(now time.Time) {
	a.load()
	a.writing.Lock()
	defer a.writing.Unlock()
	oldest := now.Add(-api.LogRetention)
	a.remove(func(s segment) bool { return s.Last.Before(oldest) })
	for namespace, spans := range a.trimmed {
		a.mu.Lock()
		maps.DeleteFunc(spans, func(_ string, s span) bool { return s.Last.Before(oldest) })
		a.mu.Unlock()
		a.saveTrimmed(namespace)
	}
}

// remove deletes segments, and the directories that they leave empty. a.writing is held.
func (a *Archive) remove(selected func(segment) bool) {
	var paths []string
	a.mu.Lock()
	for uid, p := range a.archived {
		p.segments = slices.DeleteFunc(p.segments, func(s segment) bool {
			if !selected(s) {
				return false
			}
			paths, a.size = append(paths, s.path), a.size-s.cost()
			return true
		})
		if len(p.segments) == 0 {
			paths = append(paths, p.dir)
			delete(a.archived, uid)
		}
	}
	a.mu.Unlock()
	for _, path := range paths {
		if err := os.RemoveAll(path); err != nil {
			a.o.Logger.Warn("remove archived log", "error", err.Error())
		}
		for dir := filepath.Dir(path); len(dir) > len(a.o.Dir) && os.Remove(dir) == nil; {
			dir = filepath.Dir(dir)
		}
	}
}

// extendTrimmed records that a workload's lines are dropped. a.writing and a.mu are held.
func (a *Archive) extendTrimmed(owner api.LogOwner, s span) {
	if a.trimmed[owner.NamespaceUID] == nil {
		a.trimmed[owner.NamespaceUID] = map[string]span{}
	}
	spans := a.trimmed[owner.NamespaceUID]
	spans[getWorkload(owner)] = spans[getWorkload(owner)].join(s)
}

func (a *Archive) recordLoss(owner api.LogOwner, s span) {
	a.writing.Lock()
	defer a.writing.Unlock()
	a.mu.Lock()
	a.extendTrimmed(owner, s)
	a.mu.Unlock()
	a.saveTrimmed(owner.NamespaceUID)
}

// saveTrimmed reports whether it stored a namespace's record; Expire tries again. a.writing is held.
func (a *Archive) saveTrimmed(namespace string) bool {
	dir := filepath.Join(a.o.Dir, namespace)
	if spans := a.trimmed[namespace]; len(spans) > 0 {
		return os.MkdirAll(dir, 0o700) == nil && writeJSON(filepath.Join(dir, trimmedFile), spans, false) == nil
	}
	a.mu.Lock()
	delete(a.trimmed, namespace)
	a.mu.Unlock()
	return os.Remove(filepath.Join(dir, trimmedFile)) == nil && os.Remove(dir) == nil
}
