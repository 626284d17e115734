// Package cache keeps the results of evaluations, so that a program of which
// nothing has changed is not evaluated again.
//
// A result is found by what was asked (the program, its inputs, the build of
// Writ) and counts only while everything that its evaluation read is as it was:
// every file, every listing of a directory, and every file that was looked for
// and was not there. Whether a file is as it was is known from what the system
// tells of it (size, times, inode); where that could hide a change, because the
// file was new when it was read, or where it has changed, the content decides.
// Results of earlier states are kept as well, so that nothing is evaluated again
// on the way back to a branch.
//
// Failures are not kept. What is kept is written whole or not at all and carries
// checksums; what is damaged is as good as not there. Several processes may use
// one cache at a time; none waits for another.
package cache

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"os"
	"slices"
	"strconv"

	"github.com/writ-dev/writ/internal/atomicfile"
)

// MaxSize is how many bytes a cache may grow to before what was not used for
// longest is removed.
const MaxSize = 512 << 20

const (
	// maxPacks is from how many packs on they are put into one.
	maxPacks = 8
	// maxStates is how many answers to a question are kept when packs are put into one.
	maxStates = 4
	// keepUsed is how old the day of last use may become before it is written
	// again, and keepUnused how old it may become at all, in days.
	keepUsed, keepUnused = 7, 60
)

// Cache is a directory of results. It is safe for concurrent use, also by
// several processes.
type Cache struct {
	dir   string
	build string
	max   int64
	// encrypted is set by OpenEncrypted; build then starts with the secret.
	encrypted bool
}

// Open opens the cache in dir, and makes the directory if there is none. Build
// tells builds of Writ apart: results of one are nothing to another.
func Open(dir, build string) (*Cache, error) {
	if err := atomicfile.MkdirAll(dir, atomicfile.Options{Mode: 0o700, InheritOwner: true, NoSync: true}); err != nil {
		return nil, fmt.Errorf("open cache: %w", err)
	}
	return &Cache{dir: dir, build: build, max: MaxSize}, nil
}

// Partition returns a view of the cache that shares no results with it, or with a
// partition of another name. Parties that do not trust each other need their own.
func (c *Cache) Partition(name string) *Cache {
	part := *c
	part.build += strconv.Quote(name)
	return &part
}

// Dir is where the cache is.
func (c *Cache) Dir() string { return c.dir }

func (c *Cache) key(question string) key {
	return c.hashQuestion("key", question)
}

// hashQuestion returns unrelated digests for different purposes, builds and partitions.
func (c *Cache) hashQuestion(purpose, question string) [sha256.Size]byte {
	text := append(make([]byte, 0, 512), purpose...)
	text = binary.BigEndian.AppendUint32(text, uint32(len(c.build)))
	return sha256.Sum256(append(append(text, c.build...), question...))
}

// Stats describe a cache.
type Stats struct {
	Dir     string `json:"dir"`
	Entries int    `json:"entries"`
	Bytes   int64  `json:"bytes"`
}

// Stats counts what is in the cache.
func (c *Cache) Stats() (Stats, error) {
	s := Stats{Dir: c.dir}
	packs, err := c.open()
	if err != nil {
		return s, fmt.Errorf("read cache: %w", err)
	}
	defer closeAll(packs)
	s.Entries = len(entries(packs))
	for _, p := range packs {
		s.Bytes += p.size
	}
	return s, nil
}

// place is where an entry is.
type place struct {
	pack   *pack
	record record
}

// find yields the entries with a key, those of the first pack first, and each id once.
func find(packs []*pack, k key) iter.Seq[place] {
	return func(yield func(place) bool) {
		var states []uint64
		for _, pack := range packs {
			for r := range pack.find(k) {
				if slices.Contains(states, r.state) {
					continue
				}
				if states = append(states, r.state); !yield(place{pack, r}) {
					return
				}
			}
		}
	}
}

// entries are those of packs, each id once and those of the first pack first.
func entries(packs []*pack) (all []place) {
	have := map[id]bool{}
	for _, p := range packs {
		for i := range p.count() {
			if r, whole := p.record(i); whole && !have[r.id] {
				have[r.id] = true
				all = append(all, place{p, r})
			}
		}
	}
	return all
}

func closeAll(packs []*pack) {
	for _, p := range packs {
		_ = p.file.Close()
	}
}

// untidy reports whether there are too many packs with the one that was added, if there
// is one, or too much in them, or what they say of the use of entries is old: used are
// those that were of use today.
func (c *Cache) untidy(packs []*pack, added *writer, used map[id]bool) bool {
	count, size := len(packs), int64(0)
	for _, p := range packs {
		size += p.size
	}
	if added != nil {
		count, size = count+1, size+added.at
	}
	for i := range used {
		for p := range find(packs, i.key) {
			if p.record.id == i && today() >= p.record.used+keepUsed {
				return true
			}
		}
	}
	return count >= maxPacks || size > c.max
}

// tidy puts all packs into one. What was not used for longest is left out.
func (c *Cache) tidy(used map[id]bool) error {
	packs, err := c.open()
	if err != nil {
		return err
	}
	defer closeAll(packs)
	all := entries(packs)
	states := map[key]int{}
	all = slices.DeleteFunc(all, func(p place) bool {
		states[p.record.key]++
		return states[p.record.key] > maxStates
	})
	for i := range all {
		if used[all[i].record.id] {
			all[i].record.used = today()
		}
	}
	slices.SortStableFunc(all, func(a, b place) int { return cmp.Compare(b.record.used, a.record.used) })
	w, err := newWriter(c.dir)
	if err != nil {
		return err
	}
	var buffer []byte
	for _, p := range all {
		if w.at+p.record.length > c.max*4/5 || today() > p.record.used+keepUnused {
			break
		}
		buffer = slices.Grow(buffer[:0], int(p.record.length))[:p.record.length]
		head, answer, err := p.pack.read(p.record, buffer)
		if err != nil {
			continue // damaged
		}
		if err := w.add(p.record.id, p.record.used, head, answer); err != nil {
			return errors.Join(err, w.abandon())
		}
	}
	if err := w.finish(); err != nil {
		return err
	}
	// Whoever reads them has them open. What others have added since is in
	// packs of their own.
	for _, p := range packs {
		_ = p.file.Close() // Windows cannot remove an open file
		_ = os.Remove(p.path)
	}
	return nil
}
