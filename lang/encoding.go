package lang

import (
	"unicode/utf16"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// DecodeText returns a text file as UTF-8 without a byte-order mark. Like kubectl,
// it converts UTF-16 that starts with one. Anything else is left for CheckText.
func DecodeText(data []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), data) // it replaces what it cannot decode
	return text
}

// CountUTF16 returns the length of text in UTF-16 code units, in which editors count columns.
func CountUTF16(text string) int {
	return len(utf16.Encode([]rune(text)))
}
