package jsonnet

import "strings"

// skim finds what a source imports without parsing it, which takes many times as long:
// of a large library, programs evaluate a small part. It reports false of a source that
// may say more that a survey needs.
func skim(file, src string) (imports []location, ok bool) {
	importing := false
	for i := 0; i < len(src); {
		begin, c := i, src[i]
		switch {
		case c == '#' || strings.HasPrefix(src[i:], "//"):
			i = after(src, i, "\n")
		case strings.HasPrefix(src[i:], "/*"):
			i = after(src, i+2, "*/")
		case c == '@' || c == '\'' || c == '"' || strings.HasPrefix(src[i:], "|||"):
			var text string
			text, i = skimString(src, i)
			isEscaped := c != '@' && c != '|' && strings.Contains(text, `\`)
			// An escaped letter may be one of a name that matters.
			if telling(text) || isEscaped && len(text) <= maxEscapedWord && strings.Contains(text, `\u`) || importing && (isEscaped || c == '@') {
				return nil, false
			}
			if importing {
				imports = append(imports, location{from: file, name: text})
			}
			importing = false
		case isDigit(c):
			for i < len(src) && (isDigit(src[i]) || src[i] == '_' || src[i] == '.') {
				i++
			}
			if i-begin >= len("9007199254740992") || i < len(src) && (src[i] == 'e' || src[i] == 'E') {
				return nil, false // it may not be exact
			}
		case isLetter(c):
			for i < len(src) && (isLetter(src[i]) || isDigit(src[i])) {
				i++
			}
			if telling(src[begin:i]) {
				return nil, false
			}
			importing = src[begin:i] == "import"
		default:
			i++
		}
	}
	return imports, true
}

// maxEscapedWord is the length of the longest telling word with all its letters escaped.
const maxEscapedWord = len("importstr") * len(`\u0000`)

// skimString returns the content of the string at i, still escaped, and where it ends.
func skimString(src string, i int) (text string, end int) {
	switch src[i] {
	case '|':
		return skimTextBlock(src, i)
	case '@':
		if i+1 == len(src) {
			return "", len(src)
		}
		quote := src[i+1 : i+2]
		for end = after(src, i+2, quote); end < len(src) && src[end:end+1] == quote; {
			end = after(src, end+1, quote)
		}
		return strings.TrimSuffix(src[min(i+2, end):end], quote), end
	}
	for end = i + 1; end < len(src) && src[end] != src[i]; end++ {
		if src[end] == '\\' {
			end++
		}
	}
	return src[i+1 : min(end, len(src))], end + 1
}

// skimTextBlock skips the lines that are empty or have the indentation of the first.
func skimTextBlock(src string, i int) (text string, end int) {
	body := strings.TrimLeft(src[after(src, i, "\n"):], "\n")
	indent := body[:len(body)-len(strings.TrimLeft(body, " \t"))]
	end = len(src) - len(body)
	for end < len(src) && (src[end] == '\n' || strings.HasPrefix(src[end:], indent)) {
		end = after(src, end, "\n")
	}
	return strings.TrimSpace(src[len(src)-len(body) : end]), after(src, end, "|||")
}

// telling reports whether a word is one that findings are about, but for an import.
func telling(word string) bool {
	return word == "extVar" || word == "native" || word == "importstr" || word == "importbin"
}

// after is where the text after the next end begins.
func after(src string, from int, end string) int {
	if n := strings.Index(src[min(from, len(src)):], end); n >= 0 {
		return from + n + len(end)
	}
	return len(src)
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isLetter(c byte) bool { return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || c == '_' }
