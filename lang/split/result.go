package split

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

var errCorrupt = errors.New("corrupt result of a part")

// Result is an evaluated part.
type Result struct {
	// Fields has the part's field, or nothing if that is hidden or absent.
	Fields   []lang.Field `json:"-"`
	Warnings diag.List    `json:",omitempty"`
	// Facts are those of the plan that the result depends on.
	Facts map[string]string `json:",omitempty"`

	// anchors has a varint for each position, in the order of mapPositions: the index of
	// its span in lines, or Fixed.
	anchors []byte
	// lines is Part.Lines as of the positions.
	lines []int
}

// Fixed stands for the span of a position that cannot move without a change of the key.
const Fixed = -1

// Encode returns the result as an Outcome has it. lines is Part.Lines, and findSpan
// returns the index in it for a position, or Fixed.
func (r Result) Encode(lines []int, findSpan func(diag.Position) int) ([]byte, error) {
	var anchors, encodedLines []byte
	r.mapPositions(func(p diag.Position) diag.Position {
		anchors = binary.AppendVarint(anchors, int64(findSpan(p)))
		return p
	})
	for _, line := range lines {
		encodedLines = binary.AppendUvarint(encodedLines, uint64(line))
	}

	head, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}

	var out []byte
	for _, section := range [][]byte{head, anchors, encodedLines} {
		out = append(binary.AppendUvarint(out, uint64(len(section))), section...)
	}
	return lang.Value{Kind: lang.Object, Fields: r.Fields}.AppendBinary(out), nil
}

func decodeResult(data []byte) (*Result, error) {
	var head, anchors, lines []byte
	for _, section := range []*[]byte{&head, &anchors, &lines} {
		length, n := binary.Uvarint(data)
		if n <= 0 || length > uint64(len(data)-n) {
			return nil, errCorrupt
		}
		*section = data[n:][:length]
		data = data[n:][length:]
	}

	value, err := lang.ParseBinary(data)
	if err != nil {
		return nil, err
	}

	r := &Result{Fields: value.Fields, anchors: bytes.Clone(anchors)}
	for len(lines) > 0 {
		line, n := binary.Uvarint(lines)
		if n <= 0 {
			return nil, errCorrupt
		}
		r.lines = append(r.lines, int(line))
		lines = lines[n:]
	}
	return r, json.Unmarshal(head, r)
}

func (r *Result) holds(facts map[string]string) bool {
	for name, fact := range r.Facts {
		if facts[name] != fact {
			return false
		}
	}
	return true
}

// moveTo returns the result for spans that start at other lines.
func (r *Result) moveTo(lines []int) *Result {
	if slices.Equal(r.lines, lines) {
		return r
	}

	anchors := bytes.NewReader(r.anchors)
	moved := r.mapPositions(func(p diag.Position) diag.Position {
		span, err := binary.ReadVarint(anchors)
		if err == nil && span >= 0 && span < int64(min(len(lines), len(r.lines))) {
			p.Line += lines[span] - r.lines[span]
		}
		return p
	})

	moved.lines = lines
	return &moved
}

// mapPositions returns a copy with other positions. It shares the values that keep theirs.
func (r Result) mapPositions(move mover) Result {
	object := lang.Value{Fields: r.Fields}
	move.mapMembers(&object)
	r.Fields = object.Fields

	r.Warnings = slices.Clone(r.Warnings)
	for i := range r.Warnings {
		d := &r.Warnings[i]
		d.Pos = move(d.Pos)
		d.Notes = slices.Clone(d.Notes)
		for j := range d.Notes {
			d.Notes[j].Pos = move(d.Notes[j].Pos)
		}
	}
	return r
}

// mover maps a position. Its methods report whether they changed anything.
type mover func(diag.Position) diag.Position

func (move mover) mapPosition(p *diag.Position) bool {
	before := *p
	*p = move(before)
	return *p != before
}

func (move mover) mapValue(v *lang.Value) bool {
	hasMoved := move.mapPosition(&v.Pos)
	return move.mapMembers(v) || hasMoved
}

func (move mover) mapMembers(v *lang.Value) (isCopied bool) {
	for i, item := range v.Items {
		if move.mapValue(&item) {
			v.Items = replaceElement(v.Items, i, item, isCopied)
			isCopied = true
		}
	}

	for i, f := range v.Fields {
		hasMoved := move.mapPosition(&f.Pos)
		if move.mapValue(&f.Value) || hasMoved {
			v.Fields = replaceElement(v.Fields, i, f, isCopied)
			isCopied = true
		}
	}
	return isCopied
}

func replaceElement[E lang.Value | lang.Field](all []E, i int, e E, isCopied bool) []E {
	if !isCopied {
		all = slices.Clone(all)
	}

	all[i] = e
	return all
}
