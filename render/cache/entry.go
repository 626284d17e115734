package cache

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"

	"github.com/writ-dev/writ/lang"
)

// entry is one answer and what it depends on.
type entry struct {
	reads []lang.Read
	// marks are of the reads, in their order.
	marks  []lang.Mark
	answer []byte
}

// state is that of the files which the answer depends on.
func (e *entry) state() uint64 {
	h := sha256.New()
	for _, r := range e.reads {
		_, _ = io.WriteString(h, r.File+"\x00"+r.SHA256+"\x00") // a hash takes everything
	}
	return binary.BigEndian.Uint64(h.Sum(nil))
}

// The head of an entry is the number of reads, and the reads. A read is its file and
// its digest, each after its length, and the mark.

// encode is the head.
func (e *entry) encode() []byte {
	b := binary.AppendUvarint(nil, uint64(len(e.reads)))
	for i, r := range e.reads {
		for _, text := range []string{r.File, r.SHA256} {
			b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
		}
		b = appendMark(b, e.marks[i])
	}
	return b
}

func appendMark(b []byte, m lang.Mark) []byte {
	absent := byte(0)
	if m.Absent {
		absent = 1
	}
	b = append(b, absent)
	for _, n := range []int64{m.Size, m.Modified, m.Status, int64(m.Inode), int64(m.Device)} {
		b = binary.AppendVarint(b, n)
	}
	return b
}

var errDamaged = errors.New("corrupt cache entry")

// decode reads what encode wrote.
func decode(b []byte) (*entry, error) {
	d := decoder{b: b}
	all := string(b) // one text that all others are part of
	n := d.uvarint()
	if n > uint64(len(b)) {
		return nil, errDamaged
	}
	text := func() string {
		n := d.uvarint()
		at := len(b) - len(d.b)
		return all[at : at+len(d.bytes(n))]
	}
	e := &entry{reads: make([]lang.Read, n), marks: make([]lang.Mark, n)}
	for i := range e.reads {
		e.reads[i] = lang.Read{File: text(), SHA256: text()}
		m := &e.marks[i]
		m.Absent = d.byte() != 0
		m.Size, m.Modified, m.Status = d.varint(), d.varint(), d.varint()
		m.Inode, m.Device = uint64(d.varint()), uint64(d.varint())
		if d.bad {
			return nil, errDamaged
		}
	}
	if d.bad || len(d.b) > 0 {
		return nil, errDamaged
	}
	return e, nil
}

// decoder takes values off the front of b until something is wrong.
type decoder struct {
	b   []byte
	bad bool
}

func (d *decoder) bytes(n uint64) []byte {
	if d.bad || n > uint64(len(d.b)) {
		d.bad = true
		return nil
	}
	out := d.b[:n:n]
	d.b = d.b[n:]
	return out
}

func (d *decoder) byte() byte {
	if b := d.bytes(1); b != nil {
		return b[0]
	}
	return 0
}

func (d *decoder) uvarint() uint64 {
	n, size := binary.Uvarint(d.b)
	if d.bytes(uint64(max(size, 0))); size <= 0 {
		d.bad = true
	}
	return n
}

func (d *decoder) varint() int64 {
	n, size := binary.Varint(d.b)
	if d.bytes(uint64(max(size, 0))); size <= 0 {
		d.bad = true
	}
	return n
}
