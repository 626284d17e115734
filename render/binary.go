package render

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

var errBinary = errors.New("corrupt binary bundle")

// AppendBinary appends b in binary form, for a cache: what Render returned, but
// for Reads. It is for processes of one build.
func (b *Bundle) AppendBinary(out []byte) ([]byte, error) {
	inputs, err := json.Marshal(b.Inputs)
	if err != nil {
		return nil, err
	}
	var pins []byte
	if len(b.Pins) > 0 {
		if pins, err = json.Marshal(b.Pins); err != nil {
			return nil, err
		}
	}
	var warnings []byte
	if len(b.Warnings) > 0 {
		if warnings, err = json.Marshal(b.Warnings); err != nil {
			return nil, err
		}
	}

	usage, err := json.Marshal(b.InputUsage)
	if err != nil {
		return nil, err
	}

	size := 0
	for _, d := range b.Documents {
		size += 3 * len(d.Object.JSON()) // with the value and where all of it was written
	}
	out = slices.Grow(out, size)
	out = appendBytes(out, b.Digest)
	out = appendBytes(out, inputs)
	out = appendBytes(out, pins)
	out = appendBytes(out, warnings)
	out = appendBytes(out, usage)
	out = appendList(out, b.Deleted)
	out = appendList(out, b.Charts)
	out = binary.AppendUvarint(out, uint64(len(b.TankaEnvironments)))
	for _, name := range b.TankaEnvironments {
		out = appendBytes(out, name)
	}
	out = binary.AppendUvarint(out, uint64(len(b.Documents)))
	var value []byte
	for _, d := range b.Documents {
		k := d.Object.Key()
		for _, s := range []string{d.Object.APIVersion(), k.Group, k.Kind, k.Namespace, k.Name, d.Origin.Path, d.Origin.Pos.File} {
			out = appendBytes(out, s)
		}
		out = binary.AppendUvarint(out, uint64(d.Origin.Pos.Line))
		out = binary.AppendUvarint(out, uint64(d.Origin.Pos.Column))
		out = appendFlag(out, d.Unplaced)
		out = appendFlag(out, d.Origin.HasBytes())
		out = appendBytes(out, d.Object.JSON())
		value = d.Origin.Value().AppendBinary(value[:0])
		out = appendBytes(out, value)
		out = appendList(out, d.Origin.listAddedItems())
	}
	return out, nil
}

// ParseBinary reads what AppendBinary wrote and returns what follows it. The
// bundle shares memory with b, which must not change. The values of origins are
// not looked at before they are asked for. Damaged input is an error.
func ParseBinary(b []byte) (_ *Bundle, rest []byte, err error) {
	d := binaryDecoder{b: b}
	out := &Bundle{Digest: d.text(), Inputs: map[string]string{}}
	if inputs := d.bytes(); string(inputs) != "{}" {
		if err := json.Unmarshal(inputs, &out.Inputs); err != nil {
			return nil, nil, errBinary
		}
	}
	if pins := d.bytes(); len(pins) > 0 && json.Unmarshal(pins, &out.Pins) != nil {
		return nil, nil, errBinary
	}
	if warnings := d.bytes(); len(warnings) > 0 && json.Unmarshal(warnings, &out.Warnings) != nil {
		return nil, nil, errBinary
	}
	if usage := d.bytes(); string(usage) != "{}" && json.Unmarshal(usage, &out.InputUsage) != nil {
		return nil, nil, errBinary
	}
	out.Deleted = decodeList[DeletedObject](&d)
	out.Charts = decodeList[RenderedChart](&d)
	for n := d.count(); n > 0 && !d.bad; n-- {
		out.TankaEnvironments = append(out.TankaEnvironments, d.text())
	}
	n := d.count()
	if n > len(d.b) { // each takes more than a byte
		return nil, nil, errBinary
	}
	out.Documents = make([]Document, 0, n)
	for range n {
		apiVersion := d.text()
		k := object.Key{Group: d.text(), Kind: d.text(), Namespace: d.text(), Name: d.text()}
		o := Origin{Path: d.text(), Pos: diag.Position{File: d.text(), Line: d.count(), Column: d.count()}}
		unplaced := d.count() == 1
		hasBytes := d.count() == 1
		doc := d.bytes()
		o.value = &originValue{packed: d.bytes(), hasBytes: hasBytes}
		o.value.added = decodeList[AddedItem](&d)
		if d.bad {
			return nil, nil, errBinary
		}
		out.Documents = append(out.Documents, Document{Object: object.Known(doc, apiVersion, k), Origin: o, Unplaced: unplaced})
	}
	if d.bad {
		return nil, nil, errBinary
	}
	out.presumeSecretInputs()
	return out, d.b, nil
}

func appendBytes[T string | []byte](out []byte, s T) []byte {
	return append(binary.AppendUvarint(out, uint64(len(s))), s...)
}

func appendFlag(out []byte, isSet bool) []byte {
	if isSet {
		return append(out, 1)
	}
	return append(out, 0)
}

// appendList appends a list that is usually empty.
func appendList[T AddedItem | DeletedObject | RenderedChart](out []byte, list []T) []byte {
	var text []byte
	if len(list) > 0 {
		text, _ = json.Marshal(list) // the items hold only strings and numbers
	}
	return appendBytes(out, text)
}

func decodeList[T AddedItem | DeletedObject | RenderedChart](d *binaryDecoder) []T {
	text := d.bytes()
	if len(text) == 0 {
		return nil
	}

	var list []T
	if json.Unmarshal(text, &list) != nil {
		d.bad = true
	}
	return list
}

type binaryDecoder struct {
	b   []byte
	bad bool
}

// count is a number that is no larger than a damaged one may be without harm.
func (d *binaryDecoder) count() int {
	n, size := binary.Uvarint(d.b)
	if size <= 0 || n > lang.MaxTotalSize {
		d.bad, d.b = true, nil
		return 0
	}
	d.b = d.b[size:]
	return int(n)
}

func (d *binaryDecoder) bytes() []byte {
	n := d.count()
	if n > len(d.b) {
		d.bad, d.b = true, nil
		return nil
	}
	s := d.b[:n:n]
	d.b = d.b[n:]
	return s
}

func (d *binaryDecoder) text() string { return string(d.bytes()) }
