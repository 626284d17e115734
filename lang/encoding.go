package lang

import (
	"bytes"

	"golang.org/x/text/encoding/unicode"
)

// DecodeText returns a text file as UTF-8 without a byte-order mark. Like kubectl,
// it converts UTF-16 that starts with one. Anything else is left for CheckText.
func DecodeText(data []byte) []byte {
	utf16 := bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff"))
	if utf16 && !bytes.HasPrefix(data, []byte("\xff\xfe\x00\x00")) { // which starts UTF-32
		if text, err := unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Bytes(data); err == nil {
			return text
		}
	}
	return bytes.TrimPrefix(data, []byte("\uFEFF"))
}

// CodeCarriageReturn is the code of warnings about CRLF line endings that are part of a value.
const CodeCarriageReturn = "CarriageReturn"

// ConvertToLF replaces CRLF line endings, as Git writes them on Windows, with LF. It
// returns data itself if there are none.
func ConvertToLF(data []byte) []byte {
	if !bytes.Contains(data, []byte("\r\n")) {
		return data
	}
	return bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n"))
}

// IsSameText reports whether a and b are equal except for LF and CRLF line endings.
func IsSameText(a, b []byte) bool { return bytes.Equal(ConvertToLF(a), ConvertToLF(b)) }

// IsBinary reports whether data has a NUL byte. Git keeps the line endings of such a file.
func IsBinary(data []byte) bool { return bytes.IndexByte(data, 0) >= 0 }
