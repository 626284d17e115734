package store

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/writ-dev/writ/cluster/object"
)

// The first byte of a log entry says whether it holds one Command or several. A
// change of the layout needs a new number, and the old ones must be read for ever.
const (
	oneFormat   = 1
	groupFormat = 2
)

// ErrUnknownFormat means that data was written by another version of this
// package. Whoever reads it must stop: skipping what one does not understand
// is how replicas come to differ.
var ErrUnknownFormat = errors.New("unknown format")

// The bits of a mutation's flags byte.
const (
	flagObject = 1 << iota
	flagDelete
	flagAbsent
	flagExists
	flagRevision
	flagsKnown = 1<<iota - 1
)

// Encode returns commands as one log entry:
//
//	1 | command
//	2 | count | count × command
//
// where a command is
//
//	count | count × ( flags byte | group | kind | namespace | name | revision? | object? )
//
// Numbers are unsigned varints, strings and documents are preceded by their
// length.
func Encode(commands ...Command) []byte {
	size := 1 + binary.MaxVarintLen64
	for _, c := range commands {
		size += c.Size()
	}
	b := make([]byte, 0, size)
	if len(commands) == 1 {
		b = append(b, oneFormat)
	} else {
		b = binary.AppendUvarint(append(b, groupFormat), uint64(len(commands)))
	}
	for _, c := range commands {
		b = c.append(b)
	}
	return b
}

func (c Command) append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(c.Mutations)))
	for _, m := range c.Mutations {
		b = append(b, m.flags())
		for _, s := range [...]string{m.Key.Group, m.Key.Kind, m.Key.Namespace, m.Key.Name} {
			b = binary.AppendUvarint(b, uint64(len(s)))
			b = append(b, s...)
		}
		if m.ExpectRevision != 0 {
			b = binary.AppendUvarint(b, m.ExpectRevision)
		}
		if m.Object != nil {
			b = binary.AppendUvarint(b, uint64(len(m.Object)))
			b = append(b, m.Object...)
		}
	}
	return b
}

func (m Mutation) flags() byte {
	var f byte
	for _, x := range [...]struct {
		set bool
		bit byte
	}{
		{m.Object != nil, flagObject},
		{m.Delete, flagDelete},
		{m.ExpectAbsent, flagAbsent},
		{m.ExpectExists, flagExists},
		{m.ExpectRevision != 0, flagRevision},
	} {
		if x.set {
			f |= x.bit
		}
	}
	return f
}

// Decode reads what Encode wrote. The documents share b's memory. The error is
// ErrUnknownFormat when b is of another version.
func Decode(b []byte) ([]Command, error) {
	if len(b) == 0 {
		return nil, errors.New("decode commands: the entry is empty")
	}
	r := reader{rest: b[1:]}
	count := uint64(1)
	switch b[0] {
	case oneFormat:
	case groupFormat:
		count = r.uvarint()
	default:
		return nil, fmt.Errorf("decode commands: %w %d (this version reads up to %d)", ErrUnknownFormat, b[0], groupFormat)
	}
	// No count in b can ask for more memory than b has earned: a command has at
	// least one byte.
	if r.short || count > uint64(len(r.rest)) {
		return nil, errCutShort
	}
	commands := make([]Command, count)
	for i := range commands {
		if err := commands[i].read(&r); err != nil {
			return nil, err
		}
	}
	if len(r.rest) != 0 {
		return nil, fmt.Errorf("decode commands: %d trailing bytes", len(r.rest))
	}
	return commands, nil
}

var errCutShort = errors.New("decode commands: the entry is truncated")

func (c *Command) read(r *reader) error {
	count := r.uvarint()
	if r.short || count > uint64(len(r.rest))/5 { // the smallest mutation
		return errCutShort
	}
	c.Mutations = make([]Mutation, count)
	for i := range c.Mutations {
		m := &c.Mutations[i]
		flags := r.byte()
		if flags&^byte(flagsKnown) != 0 {
			return fmt.Errorf("decode commands: %w: flags %#x", ErrUnknownFormat, flags)
		}
		m.Key.Group, m.Key.Kind = r.text(r.last.Group), r.text(r.last.Kind)
		m.Key.Namespace, m.Key.Name = r.text(r.last.Namespace), string(r.bytes())
		m.Delete = flags&flagDelete != 0
		m.ExpectAbsent = flags&flagAbsent != 0
		m.ExpectExists = flags&flagExists != 0
		if flags&flagRevision != 0 {
			m.ExpectRevision = r.uvarint()
		}
		if flags&flagObject != 0 {
			m.Object = r.bytes()
			r.last = m.Key
		}
		if r.short {
			return errCutShort
		}
	}
	return nil
}

// reader takes values off the front of rest; after the first that is not there
// it is short and gives zeros.
type reader struct {
	rest  []byte
	short bool
	last  object.Key // of the last object written
}

// text reads a string; one that is the same as last takes no memory.
func (r *reader) text(last string) string {
	if b := r.bytes(); string(b) != last {
		return string(b)
	}
	return last
}

func (r *reader) uvarint() uint64 {
	v, n := binary.Uvarint(r.rest)
	if n <= 0 {
		r.rest, r.short = nil, true
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

func (r *reader) byte() byte {
	if len(r.rest) == 0 {
		r.short = true
		return 0
	}
	b := r.rest[0]
	r.rest = r.rest[1:]
	return b
}

// bytes is never nil, so that an empty document stays one.
func (r *reader) bytes() []byte {
	n := r.uvarint()
	if n > uint64(len(r.rest)) {
		r.rest, r.short = nil, true
	}
	if r.short {
		return []byte{}
	}
	b := r.rest[:n:n]
	r.rest = r.rest[n:]
	return b
}
