// Package section frames several streams of unknown length as one. Backups are
// stored in this form, and volumes travel in it between nodes and servers.
//
// A frame is a type byte, the length of its payload and the payload's CRC-32C (four
// bytes each, big-endian), and the payload. A section is a frame 'H' with its Header
// as JSON, any number of frames 'D' with data, and a frame 'T' with its Trailer. An
// empty frame 'E' ends the stream, so a truncated one is always detected.
package section

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"time"
)

// The kinds of section.
const (
	// Objects is a backup in format 1.
	Objects = "objects"
	// Image is a file of a server's store of uploaded images.
	Image = "image"
	// Volume is a tar archive of a volume, or its Dump, compressed with zstd.
	Volume = "volume"
)

const (
	frameHeader, frameData, frameTrailer, frameEnd = 'H', 'D', 'T', 'E'

	prefixSize = 9
	maxPayload = 1 << 20
)

var checksumTable = crc32.MakeTable(crc32.Castagnoli)

// Header begins a section.
type Header struct {
	Kind string `json:"kind"`
	// Name is a PersistentVolume's name, or an image's path in the store.
	Name string `json:"name,omitempty"`
	// Dump is set if the data is the output of a container's dump command.
	Dump *Dump `json:"dump,omitempty"`
	// Notice is a warning that the user should see before the data arrives.
	Notice string `json:"notice,omitempty"`
	// Time is when a volume's section reached the server.
	Time time.Time `json:"time,omitzero"`
}

// Dump says where a dump is restored.
type Dump struct {
	// Path is relative to the volume.
	Path string `json:"path"`
	// Archive means that the dump is a tar archive of the directory Path. Otherwise it is that file.
	Archive bool `json:"archive,omitempty"`
	// UID and GID own Path and the directories above it. Mode is Path's, if known.
	UID  int         `json:"uid"`
	GID  int         `json:"gid"`
	Mode fs.FileMode `json:"mode,omitempty"`
}

// Trailer ends a section.
type Trailer struct {
	// Error means that the section's data must be discarded.
	Error   string `json:"error,omitempty"`
	Warning string `json:"warning,omitempty"`
	// Absent means that the volume has no data to copy.
	Absent bool `json:"absent,omitempty"`
	// Bytes is the disk space that a volume takes when it is restored.
	Bytes int64 `json:"bytes,omitempty"`
	// PausedMillis is how long the volume's pods have been paused so far. Pause is the
	// same for all volumes of one pause.
	PausedMillis int64  `json:"pausedMillis,omitempty"`
	Pause        string `json:"pause,omitempty"`
}

type trailerPayload struct {
	Trailer
	// Length is that of the section's data, and detects a lost frame.
	Length int64 `json:"length"`
}

// Writer writes sections. After an error, all of its methods return that error.
type Writer struct {
	to     io.Writer
	length int64
	err    error
}

// NewWriter does not buffer.
func NewWriter(to io.Writer) *Writer { return &Writer{to: to} }

// Begin starts a section.
func (w *Writer) Begin(h Header) error {
	w.length = 0
	payload, _ := json.Marshal(h) // cannot fail for this type
	return w.writeFrame(frameHeader, payload)
}

// Write adds data to the current section.
func (w *Writer) Write(b []byte) (n int, _ error) {
	for n < len(b) && w.err == nil {
		if chunk := b[n:min(len(b), n+maxPayload)]; w.writeFrame(frameData, chunk) == nil {
			n += len(chunk)
		}
	}
	w.length += int64(n)
	return n, w.err
}

// End finishes the current section.
func (w *Writer) End(t Trailer) error {
	payload, _ := json.Marshal(trailerPayload{t, w.length})
	return w.writeFrame(frameTrailer, payload)
}

// Close ends the stream, and leaves the underlying writer open.
func (w *Writer) Close() error { return w.writeFrame(frameEnd, nil) }

// Err returns the first error of the underlying writer.
func (w *Writer) Err() error { return w.err }

func (w *Writer) writeFrame(kind byte, payload []byte) error {
	prefix := binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(payload)))
	prefix = binary.BigEndian.AppendUint32(prefix, crc32.Checksum(payload, checksumTable))
	for _, b := range [][]byte{prefix, payload} {
		if w.err == nil {
			_, w.err = w.to.Write(b)
		}
	}
	return w.err
}

// Reader reads sections. A stream that ends early gives io.ErrUnexpectedEOF.
type Reader struct {
	from         io.Reader
	buffer, data []byte
	open         bool
	length       int64
	trailer      Trailer
	err          error
}

// NewReader reads no further than the end of the stream.
func NewReader(from io.Reader) *Reader { return &Reader{from: from} }

// Next skips the rest of the current section and starts the next. It returns
// io.EOF at the end of the stream.
func (r *Reader) Next() (h Header, _ error) {
	if _, err := r.Finish(); err != nil {
		return h, err
	}
	switch kind, payload := r.readFrame(); {
	case r.err != nil:
	case kind == frameEnd:
		r.err = io.EOF
	case kind != frameHeader || json.Unmarshal(payload, &h) != nil:
		r.err = errors.New("invalid section header")
	default:
		r.open, r.length, r.trailer = true, 0, Trailer{}
	}
	return h, r.err
}

// Read returns verified data of the current section, and io.EOF at its end.
func (r *Reader) Read(b []byte) (int, error) {
	if err := r.fill(); err != nil {
		return 0, err
	}
	n := copy(b, r.data)
	r.data = r.data[n:]
	return n, nil
}

// WriteTo copies the rest of the current section, a frame at a time.
func (r *Reader) WriteTo(w io.Writer) (total int64, _ error) {
	for r.fill() == nil {
		n, err := w.Write(r.data)
		if total, r.data = total+int64(n), r.data[n:]; err != nil {
			return total, err
		}
	}
	return total, r.err
}

// Finish skips the rest of the current section and returns its Trailer.
func (r *Reader) Finish() (Trailer, error) {
	_, err := r.WriteTo(io.Discard)
	return r.trailer, err
}

func (r *Reader) fill() error {
	for len(r.data) == 0 && r.open && r.err == nil {
		var t trailerPayload
		switch kind, payload := r.readFrame(); {
		case r.err != nil:
		case kind == frameData:
			r.data, r.length = payload, r.length+int64(len(payload))
		case kind != frameTrailer || json.Unmarshal(payload, &t) != nil:
			r.err = errors.New("invalid section trailer")
		case t.Length != r.length:
			r.err = fmt.Errorf("a section has %d of its %d bytes", r.length, t.Length)
		default:
			r.open, r.trailer = false, t.Trailer
		}
	}
	if r.err == nil && len(r.data) == 0 {
		return io.EOF
	}
	return r.err
}

func (r *Reader) readFrame() (kind byte, payload []byte) {
	var prefix [prefixSize]byte
	_, r.err = io.ReadFull(r.from, prefix[:])
	size := binary.BigEndian.Uint32(prefix[1:])
	if r.err == nil && size > maxPayload {
		r.err = errors.New("invalid frame length")
	}
	if r.err == nil {
		if int(size) > len(r.buffer) {
			r.buffer = make([]byte, size)
		}
		payload = r.buffer[:size]
		_, r.err = io.ReadFull(r.from, payload)
	}
	if r.err == io.EOF {
		r.err = io.ErrUnexpectedEOF
	}
	if r.err == nil && crc32.Checksum(payload, checksumTable) != binary.BigEndian.Uint32(prefix[5:]) {
		r.err = errors.New("checksum mismatch")
	}
	return prefix[0], payload
}
