package cache

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"time"
)

// What one run adds is one file, a pack: a thousand small files take longer to write and
// to find than what is in them takes to make. A pack is its entries one after the other,
// then the index, then the trailer. An entry is its head, which says what the answer
// depends on, and the answer, which is read only when the head holds. A pack is written
// under another name and never changes. When there are many, one run puts the entries of
// all into one; of entries with the same id the one of the youngest pack counts.

const (
	packPrefix = "pack-"
	newPrefix  = "new-"
	magic      = "writ cache 6\n"
	// trailerSize is the number of index records, the index's checksum, magic.
	trailerSize = 8 + 4 + len(magic)
	// recordSize is the size of a record: all its fields in their order.
	recordSize = len(key{}) + 8 + 8 + 4 + 8 + 4 + 4 + 4
	// small is up to how many bytes an entry is read at once.
	small = 64 << 10
)

// key is a digest of a question.
type key [32]byte

// id tells entries apart. A question has an answer for each state of the files that it
// depends on, as they are by turns when somebody works on several branches.
type id struct {
	key   key
	state uint64 // the beginning of a digest
}

// record says where an entry is.
type record struct {
	id
	offset          int64
	head            uint32 // its length
	length          int64  // of head and answer
	headSum, answer uint32 // checksums
	used            uint32 // days since 1970
}

// pack is an open pack.
type pack struct {
	path  string
	file  *os.File
	size  int64
	index []byte // records, sorted by key
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

func today() uint32 { return uint32(time.Now().Unix() / (24 * 60 * 60)) }

// openPack reads a pack's index.
func openPack(path string) (p *pack, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, f.Close())
		}
	}()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	p = &pack{path: path, file: f, size: info.Size()}
	trailer := make([]byte, trailerSize)
	if _, err := f.ReadAt(trailer, p.size-int64(trailerSize)); err != nil {
		return nil, errDamaged
	}
	n := binary.BigEndian.Uint64(trailer)
	if string(trailer[12:]) != magic || n > uint64(p.size)/uint64(recordSize) {
		return nil, errDamaged
	}
	p.index = make([]byte, int(n)*recordSize)
	if _, err := f.ReadAt(p.index, p.end()); err != nil || checksum(p.index) != binary.BigEndian.Uint32(trailer[8:]) {
		return nil, errDamaged
	}
	return p, nil
}

// end is where the entries end and the index begins.
func (p *pack) end() int64 { return p.size - int64(trailerSize) - int64(len(p.index)) }

// count is the number of records.
func (p *pack) count() int { return len(p.index) / recordSize }

func (p *pack) record(i int) (r record, ok bool) {
	b := p.index[i*recordSize:]
	r = record{
		id:     id{key(b), binary.BigEndian.Uint64(b[32:])},
		offset: int64(binary.BigEndian.Uint64(b[40:])), head: binary.BigEndian.Uint32(b[48:]), length: int64(binary.BigEndian.Uint64(b[52:])),
		headSum: binary.BigEndian.Uint32(b[60:]), answer: binary.BigEndian.Uint32(b[64:]), used: binary.BigEndian.Uint32(b[68:]),
	}
	return r, r.offset >= 0 && r.length >= int64(r.head) && r.offset <= p.end() && r.length <= p.end()-r.offset
}

// find yields the records with a key, in the order in which they were added.
func (p *pack) find(k key) iter.Seq[record] {
	at := func(i int) []byte { return p.index[i*recordSize:][:len(k)] }
	return func(yield func(record) bool) {
		first := sort.Search(p.count(), func(i int) bool { return bytes.Compare(at(i), k[:]) >= 0 })
		for i := first; i < p.count() && bytes.Equal(at(i), k[:]); i++ {
			if r, whole := p.record(i); whole && !yield(r) {
				return
			}
		}
	}
}

// readHead returns the head of an entry, and the answer too when that is small.
func (p *pack) readHead(r record) (head, answer []byte, err error) {
	if r.length <= small {
		return p.read(r, make([]byte, r.length))
	}
	head, err = p.readPart(r.offset, int64(r.head), r.headSum)
	return head, nil, err
}

// readAnswer returns the answer of an entry.
func (p *pack) readAnswer(r record) ([]byte, error) {
	return p.readPart(r.offset+int64(r.head), r.length-int64(r.head), r.answer)
}

func (p *pack) readPart(offset, length int64, sum uint32) ([]byte, error) {
	b := make([]byte, length)
	if _, err := p.file.ReadAt(b, offset); err != nil {
		return nil, err
	}
	if checksum(b) != sum {
		return nil, errDamaged
	}
	return b, nil
}

// read returns both parts of an entry, in b, which has its length.
func (p *pack) read(r record, b []byte) (head, answer []byte, err error) {
	if _, err := p.file.ReadAt(b, r.offset); err != nil {
		return nil, nil, err
	}
	head, answer = b[:r.head:r.head], b[r.head:]
	if checksum(head) != r.headSum || checksum(answer) != r.answer {
		return nil, nil, errDamaged
	}
	return head, answer, nil
}

// writer makes a pack.
type writer struct {
	file    *os.File
	at      int64
	records []record
	buffer  *bufio.Writer
}

func newWriter(dir string) (*writer, error) {
	f, err := os.CreateTemp(dir, newPrefix+"*")
	if err != nil {
		return nil, err
	}
	return &writer{file: f, buffer: bufio.NewWriterSize(f, 1<<20)}, nil
}

// add adds an entry, whose answer may be in parts.
func (w *writer) add(i id, used uint32, head []byte, answer ...[]byte) error {
	r := record{id: i, offset: w.at, head: uint32(len(head)), length: int64(len(head)), headSum: checksum(head), used: used}
	if _, err := w.buffer.Write(head); err != nil {
		return err
	}
	for _, b := range answer {
		r.length += int64(len(b))
		r.answer = crc32.Update(r.answer, castagnoli, b)
		if _, err := w.buffer.Write(b); err != nil {
			return err
		}
	}
	w.records = append(w.records, r)
	w.at += r.length
	return nil
}

// finish ends the pack and gives it its name; after an error there is none. It
// replaces no file and needs no sync: readers verify the checksums.
func (w *writer) finish() error {
	slices.SortStableFunc(w.records, func(a, b record) int { return bytes.Compare(a.key[:], b.key[:]) })
	index := make([]byte, 0, len(w.records)*recordSize)
	for _, r := range w.records {
		index = append(index, r.key[:]...)
		index = binary.BigEndian.AppendUint64(index, r.state)
		index = binary.BigEndian.AppendUint64(index, uint64(r.offset))
		index = binary.BigEndian.AppendUint32(index, r.head)
		index = binary.BigEndian.AppendUint64(index, uint64(r.length))
		index = binary.BigEndian.AppendUint32(index, r.headSum)
		index = binary.BigEndian.AppendUint32(index, r.answer)
		index = binary.BigEndian.AppendUint32(index, r.used)
	}
	_, _ = w.buffer.Write(index)
	trailer := binary.BigEndian.AppendUint64(nil, uint64(len(w.records)))
	trailer = binary.BigEndian.AppendUint32(trailer, checksum(index))
	_, _ = w.buffer.Write(append(trailer, magic...))
	err := w.buffer.Flush() // which also tells of writes before that failed
	if err = errors.Join(err, w.file.Close()); err == nil {
		dir, name := filepath.Split(w.file.Name())
		// The times that file systems keep are too coarse to tell packs apart
		// that are written one right after the other.
		age := fmt.Sprintf("%016x-", time.Now().UnixNano())
		err = os.Rename(w.file.Name(), filepath.Join(dir, packPrefix+age+strings.TrimPrefix(name, newPrefix)))
	}
	if err != nil {
		_ = os.Remove(w.file.Name())
	}
	return err
}

// abandon removes what is written so far.
func (w *writer) abandon() error {
	return errors.Join(w.file.Close(), os.Remove(w.file.Name()))
}

// file is one file of the cache.
type file struct {
	path string
	size int64
	time time.Time
}

// files lists the cache's files, packs with the youngest first. What else is in
// the directory is somebody else's.
func (c *Cache) files() ([]file, error) {
	entries, err := os.ReadDir(c.dir)
	if err != nil {
		return nil, err
	}
	var all []file
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), packPrefix) && !strings.HasPrefix(e.Name(), newPrefix) {
			continue
		}
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue // removed meanwhile
		}
		if err != nil {
			return nil, err
		}
		if !info.Mode().IsRegular() {
			continue
		}
		all = append(all, file{filepath.Join(c.dir, e.Name()), info.Size(), info.ModTime()})
	}
	slices.SortFunc(all, func(a, b file) int { return strings.Compare(b.path, a.path) })
	return all, nil
}

// open opens the packs, the youngest first. Damaged ones are removed.
func (c *Cache) open() ([]*pack, error) {
	files, err := c.files()
	if err != nil {
		return nil, err
	}
	var packs []*pack
	for _, f := range files {
		if !strings.HasPrefix(filepath.Base(f.path), packPrefix) {
			if time.Since(f.time) > time.Hour { // whoever wrote it is gone
				_ = os.Remove(f.path)
			}
			continue
		}
		p, err := openPack(f.path)
		if errors.Is(err, errDamaged) {
			_ = os.Remove(f.path)
		}
		if err == nil {
			packs = append(packs, p)
		}
	}
	return packs, nil
}
