package engine

import (
	"sync"
	"unicode/utf8"
)

// text is a string of valid UTF-8, indexed by code point.
type text struct {
	flat string
	// length counts code points. It is 0 until needed.
	length int
	more   *textParts
}

// textParts has what few strings need: the halves of a concatenation that is not yet
// copied, or the offsets of the code points of a string that is not ASCII.
type textParts struct {
	left, right *text
	size        int
	offsets     []int32
}

const (
	// minRope is the size in bytes from which a concatenation is copied only when read.
	minRope = 128
	// maxText bounds a concatenation. go-jsonnet can measure one without building it.
	maxText = 1 << 30
)

// newCountedText returns a text that is never written again, so machines may share it.
// s must be ASCII.
func newCountedText(s string) *text { return &text{flat: s, length: len(s)} }

var asciiTexts = sync.OnceValue(func() (all *[utf8.RuneSelf]*text) {
	all = new([utf8.RuneSelf]*text)
	for c := range all {
		all[c] = newCountedText(string(rune(c)))
	}
	return all
})

// newString requires valid UTF-8.
func newString(s string) value {
	if len(s) == 1 {
		return value{data: asciiTexts()[s[0]]}
	}
	return value{data: &text{flat: s}}
}

func newValidString(s string) value { return newString(makeValid(s)) }

// makeValid replaces each invalid byte with U+FFFD, as go-jsonnet does.
func makeValid(s string) string {
	if utf8.ValidString(s) {
		return s
	}
	return string([]rune(s))
}

func (t *text) isRope() bool { return t.more != nil && t.more.left != nil }

func (t *text) size() int {
	if t.isRope() {
		return t.more.size
	}
	return len(t.flat)
}

func (t *text) String() string {
	if t.isRope() {
		t.flatten()
	}
	return t.flat
}

// flatten fills the buffer from its end, so that the usual rope, which is deep on the
// left, needs no stack.
func (t *text) flatten() {
	buffer := make([]byte, t.more.size)
	end := len(buffer)
	for todo := []*text{t}; len(todo) > 0; {
		last := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		if last.isRope() {
			todo = append(todo, last.more.left, last.more.right)
			continue
		}
		end -= len(last.flat)
		copy(buffer[end:], last.flat)
	}
	t.flat, t.more = string(buffer), nil
}

func concatTexts(a, b *text) *text {
	size := a.size() + b.size()
	switch {
	case a.size() == 0:
		return b
	case b.size() == 0:
		return a
	case size < minRope:
		return &text{flat: a.flat + b.flat}
	case size > maxText:
		leaveToReference("a string of more than 1 GiB")
	}
	return &text{length: a.count() + b.count(), more: &textParts{left: a, right: b, size: size}}
}

// count returns the number of code points.
func (t *text) count() int {
	if t.length == 0 && t.flat != "" {
		t.length = utf8.RuneCountInString(t.flat)
	}
	return t.length
}

// slice returns the code points from i up to j. Both are clamped to the string.
func (t *text) slice(i, j int) string {
	s, n := t.String(), t.count()
	j = min(j, n)
	switch {
	case i >= j:
		return ""
	case n == len(s):
		return s[i:j]
	case t.more == nil: // many strings are indexed only once
		t.more = &textParts{}
		rest := skipCodePoints(s, i)
		return rest[:len(rest)-len(skipCodePoints(rest, j-i))]
	case t.more.offsets == nil:
		offsets := make([]int32, 0, n+1)
		for offset := range s {
			offsets = append(offsets, int32(offset))
		}
		t.more.offsets = append(offsets, int32(len(s)))
	}
	return s[t.more.offsets[i]:t.more.offsets[j]]
}

func skipCodePoints(s string, n int) string {
	for offset := range s {
		if n--; n < 0 {
			return s[offset:]
		}
	}
	return ""
}

// splitCharacters returns an array of the code points of t.
func splitCharacters(t *text) value {
	return makeArray(t.count(), func(i int) value { return newString(t.slice(i, i+1)) })
}
