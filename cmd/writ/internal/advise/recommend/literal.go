package recommend

import (
	"bytes"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/writ-dev/writ/lang/diag"
)

// literalPattern matches a quantity and its opening quote, after a field's name, a YAML
// anchor or a tag. The proof rejects an edit of anything that only looks like a literal.
const literalPattern = `^[ \t]*(?:["']?[A-Za-z_][\w-]*["']?:\s+)?(?:[&!]\S+\s+)*(#*["']|@["']|)(\+?[0-9.][0-9A-Za-z_.]*)`

// edit replaces bytes in the decoded text of a file, which is relative to the module root.
type edit struct {
	*Value
	file       string
	start, end int
	text       string
}

// findLiteral returns the edit for a value, if its current amount is written at a position.
func findLiteral(v *Value, text []byte, at diag.Position) (e edit, ok bool) {
	lines := regexp.MustCompile(`[^\r\n]*(?:\r\n?|\n|$)`).FindAllIndex(text, at.Line)
	if at.Line < 1 || at.Line > len(lines) {
		return e, false
	}
	offset := min(lines[at.Line-1][0]+max(at.Column-1, 0), len(text)) // a chart's template has no columns
	m := regexp.MustCompile(literalPattern).FindSubmatchIndex(text[offset:])
	if m == nil {
		return e, false
	}
	e = edit{Value: v, file: at.File, start: offset + m[4], end: offset + m[5], text: v.Proposed}
	old := strings.ReplaceAll(string(text[e.start:e.end]), "_", "")
	if q, err := resource.ParseQuantity(old); err != nil || v.Field.measure(q) != v.current {
		return e, false
	}
	if _, err := strconv.ParseFloat(old, 64); err == nil && m[2] == m[3] { // a number stays one
		if e.text = strconv.FormatInt(v.proposed, 10); v.Field.isCPU() {
			e.text = strconv.FormatFloat(float64(v.proposed)/1000, 'f', -1, 64)
		}
	}
	return e, true
}

// encodeLike is the inverse of lang.DecodeText for a file with the original's encoding.
func encodeLike(original, text []byte) ([]byte, error) {
	switch {
	case bytes.HasPrefix(original, []byte("\xff\xfe")):
		return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes(text)
	case bytes.HasPrefix(original, []byte("\xfe\xff")):
		return unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().Bytes(text)
	case bytes.HasPrefix(original, []byte("\uFEFF")):
		return append([]byte("\uFEFF"), text...), nil
	}
	return text, nil
}
