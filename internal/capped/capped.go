// Package capped collects a program's output in bounded memory. Its writers are not safe
// for concurrent use.
package capped

import "io"

// Head keeps the first Limit bytes that are written to it.
type Head struct {
	Limit int
	// Strict makes a write past the limit fail, which stops most programs.
	// Otherwise the excess is discarded.
	Strict bool

	kept        []byte
	isTruncated bool
}

// Write keeps what fits.
func (h *Head) Write(p []byte) (int, error) {
	n := min(len(p), h.Limit-len(h.kept))
	h.kept = append(h.kept, p[:n]...)

	if n < len(p) {
		h.isTruncated = true
		if h.Strict {
			return n, io.ErrShortWrite
		}
	}
	return len(p), nil
}

// IsTruncated reports whether more than Limit bytes were written.
func (h *Head) IsTruncated() bool { return h.isTruncated }

// Bytes returns the kept bytes without copying them.
func (h *Head) Bytes() []byte { return h.kept }

// String returns the kept bytes.
func (h *Head) String() string { return string(h.kept) }

// Tail keeps the last Limit bytes that are written to it.
type Tail struct {
	Limit int

	kept []byte
}

// Write never fails.
func (t *Tail) Write(p []byte) (int, error) {
	t.kept = append(t.kept, p...)
	t.kept = t.kept[max(0, len(t.kept)-t.Limit):]
	return len(p), nil
}

// String returns the kept bytes, which may begin in the middle of a character.
func (t *Tail) String() string { return string(t.kept) }
