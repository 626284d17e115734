package store

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"runtime"

	iradix "github.com/hashicorp/go-immutable-radix/v2"
	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/cluster/object"
)

// A saved state is
//
//	magic | version | revision | records | trailer
//
// where version is 4 and revision 8 bytes, big-endian, and a record is a type
// byte, a length (unsigned varint) and that many bytes. The trailer is the last
// record: the count of the records before it and the SHA-256 of every byte
// before it. Objects are in the order of the tree, so equal states have equal
// bytes.
const (
	saveMagic   = "WRITSTATE\n"
	saveVersion = 1

	recordObject  = 1 // revision (unsigned varint), then the document
	recordTrailer = 255

	trailerSize = 8 + sha256.Size
	// maxRecord is above what any accepted Command can hold.
	maxRecord = MaxTransactionSize + 1024
)

// Save writes the whole state. It holds up nobody; the state does not change
// while it is written.
func (s Snapshot) Save(w io.Writer) error {
	buf := bufio.NewWriterSize(w, 1<<16)
	digest := sha256.New()
	out := io.MultiWriter(buf, digest)

	head := append([]byte(saveMagic), 0, 0, 0, 0)
	binary.BigEndian.PutUint32(head[len(saveMagic):], saveVersion)
	head = binary.BigEndian.AppendUint64(head, s.Revision())
	if _, err := out.Write(head); err != nil {
		return fmt.Errorf("save state: %w", err)
	}
	var count uint64
	var scratch []byte
	for r := range s.records(nil) {
		revision := binary.AppendUvarint(make([]byte, 0, binary.MaxVarintLen64), r.revision)
		doc := r.object.JSON()
		scratch = append(scratch[:0], recordObject)
		scratch = binary.AppendUvarint(scratch, uint64(len(revision)+len(doc)))
		scratch = append(append(scratch, revision...), doc...)
		if _, err := out.Write(scratch); err != nil {
			return fmt.Errorf("save state: %w", err)
		}
		count++
	}
	trailer := []byte{recordTrailer, trailerSize}
	trailer = binary.BigEndian.AppendUint64(trailer, count)
	trailer = digest.Sum(trailer)
	if _, err := buf.Write(trailer); err != nil {
		return fmt.Errorf("save state: %w", err)
	}
	if err := buf.Flush(); err != nil {
		return fmt.Errorf("save state: %w", err)
	}
	return nil
}

// Restore replaces the whole state by one that Save wrote. If the stream is
// short, damaged, or of another version the error says so and nothing changes.
// All watches are closed, and the history begins anew.
func (s *Store) Restore(r io.Reader) error {
	next, err := load(r)
	if err != nil {
		return fmt.Errorf("restore state: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state.Store(next)
	s.history.reset(next.revision)
	s.epoch++
	for _, w := range s.watchers {
		w.wakeUp()
	}
	return nil
}

func load(r io.Reader) (*state, error) {
	l := loader{in: bufio.NewReaderSize(r, 1<<16), digest: sha256.New()}
	head := make([]byte, len(saveMagic)+4+8)
	if err := l.read(head); err != nil {
		return nil, fmt.Errorf("read header: %w", err)
	}
	if !bytes.HasPrefix(head, []byte(saveMagic)) {
		return nil, errors.New("not a store snapshot")
	}
	if v := binary.BigEndian.Uint32(head[len(saveMagic):]); v != saveVersion {
		return nil, fmt.Errorf("%w %d (this version reads %d)", ErrUnknownFormat, v, saveVersion)
	}
	revision := binary.BigEndian.Uint64(head[len(saveMagic)+4:])
	next := builder{txn: iradix.New[*record]().Txn()}
	for count := uint64(0); ; {
		batch, end, err := l.batch(revision)
		if err != nil {
			return nil, fmt.Errorf("read record %d: %w", count+uint64(len(batch)), err)
		}
		if err := next.add(batch); err != nil {
			return nil, fmt.Errorf("read records after %d: %w", count, err)
		}
		if count += uint64(len(batch)); end {
			if err := l.trailer(count); err != nil {
				return nil, err
			}
			return &state{tree: next.txn.CommitOnly(), revision: revision}, nil
		}
	}
}

// loadBatch is how many records are parsed at once, by all processors.
const loadBatch = 4096

// batch reads records up to the trailer, which ends it, or loadBatch of them.
func (l *loader) batch(revision uint64) (batch []saved, end bool, err error) {
	for len(batch) < loadBatch {
		kind, err := l.byte()
		if err != nil {
			return batch, false, err
		}
		switch kind {
		case recordObject:
			r, err := l.object(revision)
			if err != nil {
				return batch, false, err
			}
			batch = append(batch, r)
		case recordTrailer:
			return batch, true, nil
		default:
			return batch, false, fmt.Errorf("%w: type %d", ErrUnknownFormat, kind)
		}
	}
	return batch, false, nil
}

// saved is one record as it was read.
type saved struct {
	revision uint64
	document []byte
}

// builder makes the tree of a saved state.
type builder struct {
	txn  *iradix.Txn[*record]
	last []byte // key
}

func (b *builder) add(batch []saved) error {
	records := make([]*record, len(batch))
	var parse errgroup.Group
	each := len(batch)/runtime.GOMAXPROCS(0) + 1
	for from := 0; from < len(batch); from += each {
		to := min(from+each, len(batch))
		parse.Go(func() error {
			var last object.Key
			var apiVersion string
			for i := from; i < to; i++ {
				o, err := object.Parse(batch[i].document)
				if err != nil {
					return err
				}
				last = alike(o.Key(), last)
				if o.APIVersion() != apiVersion {
					apiVersion = o.APIVersion()
				}
				// Most metadata is never asked for, and takes as much memory again.
				records[i] = &record{object: object.Known(o.JSON(), apiVersion, last), revision: batch[i].revision}
			}
			return nil
		})
	}
	if err := parse.Wait(); err != nil {
		return err
	}
	for _, r := range records {
		key := treeKey(r.object.Key())
		if bytes.Compare(key, b.last) <= 0 {
			return fmt.Errorf("%s is out of order", r.object.Key())
		}
		b.txn.Insert(key, r)
		b.last = key
	}
	return nil
}

// alike returns k with what it has in common with last in the same memory: there are
// many objects, and few kinds and namespaces.
func alike(k, last object.Key) object.Key {
	if k.Group == last.Group {
		k.Group = last.Group
	}
	if k.Kind == last.Kind {
		k.Kind = last.Kind
	}
	if k.Namespace == last.Namespace {
		k.Namespace = last.Namespace
	}
	return k
}

// loader reads a saved state and keeps the digest of what it has read.
type loader struct {
	in     *bufio.Reader
	digest hash.Hash
	one    [1]byte
}

// read fills b; an end of the stream is io.ErrUnexpectedEOF.
func (l *loader) read(b []byte) error {
	if _, err := io.ReadFull(l.in, b); err != nil {
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return err
	}
	l.digest.Write(b)
	return nil
}

func (l *loader) byte() (byte, error) {
	// The trailer's type is not part of the digest that the trailer holds.
	b, err := l.in.ReadByte()
	if err != nil {
		return 0, io.ErrUnexpectedEOF
	}
	if b != recordTrailer {
		l.one[0] = b
		l.digest.Write(l.one[:])
	}
	return b, nil
}

// ReadByte lets binary.ReadUvarint read through l.
func (l *loader) ReadByte() (byte, error) {
	err := l.read(l.one[:])
	return l.one[0], err
}

func (l *loader) object(newest uint64) (r saved, err error) {
	size, err := binary.ReadUvarint(l)
	if err != nil {
		return r, err
	}
	if size > maxRecord {
		return r, fmt.Errorf("it has %d bytes, more than %d", size, maxRecord)
	}
	b := make([]byte, size)
	if err := l.read(b); err != nil {
		return r, err
	}
	revision, n := binary.Uvarint(b)
	if n <= 0 || revision == 0 || revision > newest {
		return r, errors.New("invalid revision")
	}
	return saved{revision, b[n:]}, nil
}

func (l *loader) trailer(count uint64) error {
	want := l.digest.Sum(binary.BigEndian.AppendUint64(nil, count))
	got := make([]byte, 1+trailerSize)
	if err := l.read(got); err != nil {
		return fmt.Errorf("read trailer: %w", err)
	}
	if got[0] != trailerSize || !bytes.Equal(got[1:], want) {
		return errors.New("count or digest mismatch: the snapshot is corrupt")
	}
	if _, err := l.in.ReadByte(); err == nil {
		return errors.New("unexpected data after the trailer")
	} else if err != io.EOF {
		return err
	}
	return nil
}
