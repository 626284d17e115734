package cache

import (
	"errors"
	"io/fs"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/writ-dev/writ/lang"
)

// Counts are of questions that were answered from the cache, and that were not.
type Counts struct{ Hits, Misses int }

// Session uses the cache for one run over one module. What a file is now is
// asked once a session. It is safe for concurrent use.
type Session struct {
	// Changed, when it is not nil, is called once as soon as something that the answer
	// to a large question depends on is seen not to be what it was, while the rest is
	// still looked at. The answer may hold all the same.
	Changed func()

	cache           *Cache
	dir             string
	module, library fs.FS
	rereader        lang.Rereader
	started         time.Time

	packs []*pack

	mu     sync.Mutex
	seen   map[string]seen // by name of the read
	nodes  map[string]node // by name of the file or directory
	away   map[string]bool // by name of the directory
	used   map[id]bool
	new    *writer
	failed bool
	counts Counts
}

// seen is what is known of a read in this session.
type seen struct {
	mark lang.Mark
	// digest is of the content when the mark was taken, once it is known.
	digest string
	known  bool
}

// node is what is at a path.
type node struct {
	mark lang.Mark
	link bool
}

// Session starts one. Dir is the directory of the module, which module reads;
// library is Writ's own. Close ends it.
func (c *Cache) Session(dir string, module, library fs.FS) *Session {
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		dir = real
	}
	s := &Session{
		cache: c, dir: dir, module: module, library: library, started: time.Now(),
		seen: map[string]seen{}, nodes: map[string]node{}, away: map[string]bool{".": false}, used: map[id]bool{},
	}
	s.packs, _ = c.open() // one that cannot be read is empty
	return s
}

// Close writes what is new.
func (s *Session) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	closeAll(s.packs)
	tidy := s.cache.untidy(s.packs, s.new, s.used)
	s.packs = nil
	var err error
	if s.new != nil {
		err = s.new.finish()
		s.new = nil
	}
	if tidy {
		err = errors.Join(err, s.cache.tidy(s.used))
	}
	return err
}

// Counts tells how the questions so far went.
func (s *Session) Counts() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counts
}

// Recall returns the answer to a question and what it was worked out from, if
// it still counts. The answer must not be changed.
func (s *Session) Recall(question string) (answer []byte, reads []lang.Read, ok bool) {
	c, err := s.cache.newCipher(question)
	if err != nil {
		return nil, nil, false
	}
	e, found := s.find(s.cache.key(question), c)
	s.mu.Lock()
	defer s.mu.Unlock()
	if e == nil {
		s.counts.Misses++
		return nil, nil, false
	}
	s.counts.Hits++
	s.used[found] = true
	return e.answer, e.reads, true
}

// find returns the entry with a key that holds, if there is one.
func (s *Session) find(k key, c entryCipher) (*entry, id) {
	later := false
	for p := range find(s.packs, k) {
		if e := s.read(p, c, later); e != nil {
			return e, p.record.id
		}
		later = true
	}
	return nil, id{}
}

// read returns an entry if it holds. Of a later one for the same question it is known
// from the first what has changed, most often.
func (s *Session) read(p place, c entryCipher, later bool) *entry {
	head, answer, err := p.pack.readHead(p.record)
	if err == nil {
		head, err = c.decrypt(head)
	}
	if err != nil {
		return nil
	}
	e, err := decode(head)
	if err != nil || later && s.contradicts(e) {
		return nil
	}
	holds, fresh := s.holds(e)
	if !holds {
		return nil
	}
	if answer == nil {
		if answer, err = p.pack.readAnswer(p.record); err != nil {
			return nil
		}
	}
	if e.answer, err = c.decrypt(answer); err != nil {
		return nil
	}
	if fresh {
		s.write(p.record.id, c, e, e.answer)
	}
	return e
}

// contradicts reports whether anything is known already not to be as an entry has it.
func (s *Session) contradicts(e *entry) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(e.reads, func(r lang.Read) bool {
		have := s.seen[r.File]
		return have.known && have.digest != r.SHA256
	})
}

// holds reports whether everything that an entry depends on is as it was, and
// whether the marks were brought up to date.
func (s *Session) holds(e *entry) (ok, fresh bool) {
	for _, i := range s.differing(e) {
		r := e.reads[i]
		now := s.look(r)
		if s.digest(r) != r.SHA256 {
			return false, false
		}
		if now.Usable() {
			e.marks[i], fresh = now, true
		}
	}
	return true, fresh
}

// manyReads is from how many reads on they are looked at several at a time.
const manyReads = 500

// differing are the reads of an entry whose marks are not as they were.
func (s *Session) differing(e *entry) (at []int) {
	if len(e.reads) >= manyReads {
		return s.differingOfMany(e)
	}
	for i, r := range e.reads {
		if isBuiltIn(r) {
			continue // part of the build
		}
		if now := s.look(r); now.Same(e.marks[i]) {
			s.learn(r, now)
		} else {
			at = append(at, i)
		}
	}
	return at
}

// differingOfMany is differing for an entry that depends on much, most often on all
// there is. What was seen is kept only if there will be more questions.
func (s *Session) differingOfMany(e *entry) (at []int) {
	now := make([]node, len(e.reads))
	changed := sync.OnceFunc(func() {
		if s.Changed != nil {
			s.Changed()
		}
	})
	var wg sync.WaitGroup
	parts := runtime.GOMAXPROCS(0)
	for part := range parts {
		wg.Go(func() {
			last, there := "", node{}
			for i := part * len(now) / parts; i < (part+1)*len(now)/parts; i++ {
				switch name := e.reads[i].Path(); {
				case lang.IsLibrary(name):
				case name == last: // a directory that is listed in two ways
					now[i] = there
				default:
					last, there = name, s.lookAt(name)
					now[i] = there
				}
				if !now[i].mark.Same(e.marks[i]) && !lang.IsLibrary(e.reads[i].File) {
					changed()
				}
			}
		})
	}
	wg.Wait()
	for i, r := range e.reads {
		if !now[i].mark.Same(e.marks[i]) && !isBuiltIn(r) {
			at = append(at, i)
		}
	}
	if at == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.seen)+len(s.nodes) == 0 {
		s.seen, s.nodes = make(map[string]seen, len(now)), make(map[string]node, len(now))
	}
	for i, r := range e.reads {
		if isBuiltIn(r) {
			continue
		}
		if _, ok := s.nodes[r.Path()]; !ok {
			s.nodes[r.Path()] = now[i]
		}
		if mark := s.nodes[r.Path()].mark; mark.Same(e.marks[i]) {
			s.seen[r.File] = seen{mark: mark, digest: r.SHA256, known: true}
		}
	}
	return at
}

// Absent reports whether there is nothing of that name in the module.
func (s *Session) Absent(name string) bool {
	// There is nothing below a file, and a directory's mark has no size.
	above := s.node(path.Dir(name)).mark
	return above.Absent || above.Size > 0 || s.node(name).mark.Absent
}

// Remember keeps the answer to a question. Reads is everything that it was
// worked out from, in this session, but for what the question says itself.
// Nothing is kept when any of it is not there any more to be marked: a file that
// has changed must not be taken for what was read. The answer may be in parts.
func (s *Session) Remember(question string, reads []lang.Read, answer ...[]byte) {
	e := &entry{reads: reads, marks: make([]lang.Mark, len(reads))}
	for i, r := range reads {
		if isBuiltIn(r) {
			continue
		}
		if !s.knows(r) && !s.settled(r) && s.digest(r) != r.SHA256 {
			return
		}
		e.marks[i] = s.look(r)
	}
	if c, err := s.cache.newCipher(question); err == nil {
		s.write(id{s.cache.key(question), c.maskState(e.state())}, c, e, answer...)
	}
}

func (s *Session) write(i id, c entryCipher, e *entry, answer ...[]byte) {
	head, answer := c.encrypt(e.encode())[0], c.encrypt(answer...)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed {
		return
	}
	var err error
	if s.new == nil {
		s.new, err = newWriter(s.cache.dir)
	}
	if err == nil {
		err = s.new.add(i, today(), head, answer...)
	}
	// Without a place for it there is no cache, and all goes slower.
	if s.failed = err != nil; s.failed && s.new != nil {
		_ = s.new.abandon()
		s.new = nil
	}
}

// look marks what a read is about, once a session.
func (s *Session) look(r lang.Read) lang.Mark {
	s.mu.Lock()
	have, ok := s.seen[r.File]
	s.mu.Unlock()
	if ok {
		return have.mark
	}
	have = seen{mark: s.node(r.Path()).mark}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen[r.File] = have
	return have.mark
}

// node looks at a path, once a session.
func (s *Session) node(name string) node {
	s.mu.Lock()
	have, ok := s.nodes[name]
	s.mu.Unlock()
	if !ok {
		have = s.lookAt(name)
		s.mu.Lock()
		s.nodes[name] = have
		s.mu.Unlock()
	}
	return have
}

// lookAt marks nothing that a link has out of the module: no evaluation reads it there,
// though it may be the very file that was read when it was inside.
func (s *Session) lookAt(name string) (n node) {
	if lang.IsTool(name) {
		return n // without a mark, its version is asked once a session
	}
	n.mark, n.link = lang.MarkPath(filepath.Join(s.dir, filepath.FromSlash(name)))
	if n.link && s.leaves(name) || s.isAway(path.Dir(name)) {
		n.mark = lang.Mark{}
	}
	return n
}

// leaves reports whether a link leads out of the module.
func (s *Session) leaves(link string) bool {
	_, err := fs.Stat(s.module, link)
	return err != nil && !errors.Is(err, fs.ErrNotExist)
}

// isAway reports whether a directory, or one that it is in, is a link that leaves the
// module.
func (s *Session) isAway(dir string) bool {
	s.mu.Lock()
	away, ok := s.away[dir]
	s.mu.Unlock()
	if ok {
		return away
	}
	if away = s.isAway(path.Dir(dir)); !away {
		_, link := lang.MarkPath(filepath.Join(s.dir, filepath.FromSlash(dir)))
		away = link && s.leaves(dir)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.away[dir] = away
	return away
}

// learn keeps that the content with this mark is what r says.
func (s *Session) learn(r lang.Read, m lang.Mark) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if have := s.seen[r.File]; have.mark == m && !have.known {
		s.seen[r.File] = seen{mark: m, digest: r.SHA256, known: true}
	}
}

// knows reports whether the content is known to be what r says.
func (s *Session) knows(r lang.Read) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	have := s.seen[r.File]
	return have.known && have.digest == r.SHA256
}

// digest reads what a read is about again, once a session.
func (s *Session) digest(r lang.Read) string {
	s.mu.Lock()
	have, ok := s.seen[r.File]
	s.mu.Unlock()
	if ok && have.known {
		return have.digest
	}
	// The mark before and after: a change in between leaves no usable mark.
	before := s.lookAt(r.Path()).mark
	have = seen{digest: s.rereader.Digest(r, s.module, s.library), known: true}
	if after := s.lookAt(r.Path()).mark; after == before {
		have.mark = after
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen[r.File] = have
	return have.digest
}

// settled reports whether a read has what it is about as it is now, without
// looking at the content: neither it nor a directory that it is in has changed
// since before the session, and no link is on the way.
func (s *Session) settled(r lang.Read) bool {
	m := s.look(r)
	if m.Absent {
		return r.SHA256 == ""
	}
	if !m.Usable() || !m.Before(s.started) {
		return false
	}
	name := r.Path()
	if name != r.File {
		return s.plain(name)
	}
	return !s.node(name).link && s.plain(path.Dir(name))
}

// plain is settled for a directory and those above it.
func (s *Session) plain(dir string) bool {
	p := s.node(dir)
	return !p.link && p.mark.Usable() && p.mark.Before(s.started) && (dir == "." || s.plain(path.Dir(dir)))
}

// isBuiltIn reports whether a read can change only with Writ's own build.
func isBuiltIn(r lang.Read) bool { return lang.IsLibrary(r.File) && !lang.IsTool(r.File) }
