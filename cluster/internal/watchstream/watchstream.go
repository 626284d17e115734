// Package watchstream keeps the events of a transaction together on their way to a
// client. They share one revision, so a client that resumed after seeing only some
// of them would never get the rest.
//
// A watch has one JSON event a line. A line ends with a space if the next event
// belongs to the same transaction. Other clients ignore that, and other servers
// never send it.
package watchstream

import (
	"bufio"
	"bytes"
	"errors"
	"io"
)

const (
	// Header is set in a response that has this framing.
	Header = "Writ-Watch"
	// Continued ends each line of a transaction but the last.
	Continued = " \n"

	// maxTransaction is several times what a server accepts in a request.
	maxTransaction = 512 << 20
)

// NewReader returns only the complete transactions of a stream. Any error ends it
// with io.EOF, upon which a client resumes.
func NewReader(stream io.ReadCloser) io.ReadCloser {
	return &reader{Closer: stream, lines: bufio.NewReader(stream)}
}

type reader struct {
	io.Closer
	lines *bufio.Reader
	ready []byte
	ended bool
}

func (r *reader) Read(p []byte) (int, error) {
	if len(r.ready) == 0 && !r.ended {
		r.ready = r.readTransaction()
		r.ended = r.ready == nil
	}
	if r.ended {
		return 0, io.EOF
	}
	n := copy(p, r.ready)
	if r.ready = r.ready[n:]; len(r.ready) == 0 {
		r.ready = nil // most watches are idle most of the time
	}
	return n, nil
}

func (r *reader) readTransaction() (text []byte) {
	for len(text) < maxTransaction {
		part, err := r.lines.ReadSlice('\n')
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			break
		}
		if text = append(text, part...); err == nil && !bytes.HasSuffix(text, []byte(Continued)) {
			return text
		}
	}
	return nil
}
