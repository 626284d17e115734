// Package shellword quotes the arguments of the commands that Writ prints.
package shellword

import (
	"regexp"
	"strings"
)

// zsh expands a word that starts with "=". A tilde is literal inside a word, as in HEAD~1.
var plainWord = regexp.MustCompile(`^[\w@%+:,./-]([\w@%+=:,./-]|\b~)*$`)

// Quote returns text as one word of a POSIX shell, with quotes only if it needs them.
func Quote(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
