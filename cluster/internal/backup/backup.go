// Package backup is the format of a cluster backup:
//
//	writ backup 1
//	the Header, one line of JSON
//	the SHA-256 of that line, in hexadecimal
//	the state as package store saves it, which ends with its own SHA-256
//
// A backup with volumes is the line "writ backup 2" and a stream of package section:
// the above, then uploaded images, then volumes.
//
// An encrypted backup is either inside a stream of package seal.
package backup

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/internal/seal"
	"github.com/writ-dev/writ/internal/section"
)

const (
	magic                        = "writ backup "
	formatObjects, formatVolumes = 1, 2
	maxLine                      = 1 << 20
)

// Header is everything in a backup except the objects.
type Header struct {
	Created time.Time `json:"created"`
	// Version is that of the server.
	Version string `json:"version"`
	// Revision is set by Write.
	Revision    uint64      `json:"revision"`
	Credentials auth.Shared `json:"credentials"`
}

// Write writes an unencrypted backup.
func Write(w io.Writer, h Header, state store.Snapshot) error {
	h.Revision = state.Revision()
	line, err := json.Marshal(h)
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintf(w, "%s%d\n%s\n%x\n", magic, formatObjects, line, sha256.Sum256(line)); err != nil {
		return err
	}
	return state.Save(w)
}

// HasMagic reports whether r begins like a backup, encrypted or not.
func HasMagic(r io.Reader) bool {
	start, _ := bufio.NewReader(r).Peek(len(magic))
	return string(start) == magic || seal.IsStream(start)
}

// BeginVolumes writes the objects of an unencrypted backup with volumes. The caller
// adds the other sections.
func BeginVolumes(w io.Writer, h Header, state store.Snapshot) (*section.Writer, error) {
	out := section.NewWriter(w)
	if _, err := fmt.Fprintf(w, "%s%d\n", magic, formatVolumes); err != nil {
		return nil, err
	}
	if err := errors.Join(out.Begin(section.Header{Kind: section.Objects}), Write(out, h, state)); err != nil {
		return nil, err
	}
	return out, out.End(section.Trailer{})
}

// Backup is what Read finds.
type Backup struct {
	Header
	State *store.Store
	// HasVolumes means that volumes were requested. Sections are those after the objects.
	HasVolumes bool
	Sections   []Section
}

// Section describes a section without its data.
type Section struct {
	section.Header
	section.Trailer
}

// Read verifies a whole backup and loads its objects. It must be encrypted if and
// only if keys is set.
func Read(r io.Reader, keys *seal.Ring) (*Backup, error) {
	in, format, err := open(r, keys)
	if err != nil {
		return nil, err
	}
	b := &Backup{State: store.New(store.Options{}), HasVolumes: format == formatVolumes}
	if b.HasVolumes {
		err = b.readSections(in)
	} else {
		err = b.readObjects(in)
	}
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return nil, errors.New("the backup is truncated; copy it again or use another")
	case err != nil:
		return nil, fmt.Errorf("the backup is corrupt (%w); copy it again or use another", err)
	case b.Revision != b.State.View().Revision():
		return nil, errors.New("the backup is corrupt: its header belongs to another backup")
	}
	return b, nil
}

// OpenSections returns a reader whose next sections are the Sections of a backup with volumes.
func OpenSections(r io.Reader, keys *seal.Ring) (*section.Reader, error) {
	in, _, err := open(r, keys)
	if err != nil {
		return nil, err
	}
	sections := section.NewReader(in)
	_, err = sections.Next()
	return sections, err
}

var (
	errEncrypted    = errors.New("the backup is encrypted; pass its key file with --key-file")
	errNotEncrypted = errors.New("the file is not encrypted; omit --key-file")
)

// NeedsOtherKeys reports whether [Read] would refuse r because of the keys, which may be nil.
// It reads only the start.
func NeedsOtherKeys(r io.Reader, keys *seal.Ring) bool {
	_, _, err := open(r, keys)
	return errors.Is(err, seal.ErrNoKey) || errors.Is(err, errEncrypted) || errors.Is(err, errNotEncrypted)
}

func open(r io.Reader, keys *seal.Ring) (_ *bufio.Reader, format int, err error) {
	if keys != nil {
		var encrypted bool
		if r, encrypted, err = keys.NewReader(r); err != nil {
			return nil, 0, err
		} else if !encrypted {
			return nil, 0, errNotEncrypted
		}
	}
	in := bufio.NewReaderSize(r, maxLine)
	format, err = readFormat(in)
	return in, format, err
}

func (b *Backup) readObjects(in *bufio.Reader) (err error) {
	if b.Header, err = readHeader(in); err != nil {
		return err
	}
	return b.State.Restore(in)
}

func (b *Backup) readSections(in *bufio.Reader) error {
	sections := section.NewReader(in)
	if _, err := sections.Next(); err != nil {
		return err
	}
	objects := bufio.NewReaderSize(sections, maxLine)
	if _, err := readFormat(objects); err != nil {
		return err
	}
	if err := b.readObjects(objects); err != nil {
		return err
	}
	for {
		h, err := sections.Next()
		if err == io.EOF {
			break
		}
		t, err := sections.Finish() // which repeats an error of Next
		if err != nil {
			return err
		}
		b.Sections = append(b.Sections, Section{h, t})
	}
	// This also authenticates the end of an encrypted stream.
	if _, err := in.ReadByte(); err != io.EOF {
		return cmp.Or(err, errors.New("data follows its end"))
	}
	return nil
}

func readFormat(in *bufio.Reader) (int, error) {
	line, err := in.ReadSlice('\n')
	text, ok := strings.CutPrefix(string(line), magic)
	version, invalid := strconv.Atoi(strings.TrimSuffix(text, "\n"))
	switch {
	case err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, bufio.ErrBufferFull):
		return 0, err
	case len(line) == 0:
		return 0, errors.New("the file is empty")
	case seal.IsStream(line):
		return 0, errEncrypted
	case !ok && strings.HasPrefix(text, "\x1f\x8b"):
		return 0, errors.New("the file is compressed with gzip; decompress it first")
	case ok && strings.Contains(text, "\r"):
		return 0, errors.New("the backup's line endings were converted; copy it again as a binary file")
	case !ok || invalid != nil:
		return 0, errors.New("the file is not a Writ backup; create one with 'writ backup'")
	case version != formatObjects && version != formatVolumes:
		return 0, fmt.Errorf("the backup has format %d, but this version reads formats up to %d; use the version of Writ that wrote it", version, formatVolumes)
	}
	return version, nil
}

func readHeader(in *bufio.Reader) (h Header, _ error) {
	line, err := in.ReadSlice('\n')
	if err != nil {
		return h, err
	}
	want, invalid := fmt.Sprintf("%x\n", sha256.Sum256(line[:len(line)-1])), json.Unmarshal(line, &h)
	sum, err := in.ReadSlice('\n')
	if err != nil {
		return h, err
	}
	if string(sum) != want {
		return h, errors.New("header checksum mismatch")
	}
	return h, invalid
}
