// Package sops recognizes SOPS ciphertext and decrypts files with the sops program.
// Plaintext passes through pipes and memory only, and never appears in an error.
package sops

import (
	"encoding/base64"
	"encoding/json"
	"regexp"
	"strings"
)

// Prefix starts every ciphertext, and Base64Prefix every base64-encoded one.
const (
	Prefix       = "ENC[AES256_GCM,"
	Base64Prefix = "RU5DW0FFUzI1Nl9HQ00s"
)

var ciphertext = regexp.MustCompile(`ENC\[AES256_GCM,data:([\w+/=]*),iv:[\w+/=]+,tag:[\w+/=]+,type:(\w+)\]`)

// ParseType returns the type of the plaintext, such as "str" or "int", or "" if
// text is not exactly one ciphertext.
func ParseType(text string) string {
	if m := ciphertext.FindStringSubmatch(text); m != nil && m[0] == text {
		return m[2]
	}
	return ""
}

// Contains reports whether text has ciphertext. A complete SOPS file does not count,
// because an application can decrypt that itself.
func Contains(text string) bool {
	return strings.Contains(text, Prefix) && !strings.Contains(text, "lastmodified") && ciphertext.MatchString(text)
}

// IsFile reports whether text is a complete SOPS file, in any format.
func IsFile(text string) bool {
	return strings.Contains(text, "lastmodified") && ciphertext.MatchString(text)
}

// measurePlaintext returns the length of the plaintext, which AES-GCM preserves.
func measurePlaintext(text string) int {
	data, _ := base64.StdEncoding.DecodeString(ciphertext.FindStringSubmatch(text)[1])
	return len(data)
}

// Placeholder stands for an encrypted value in the stringData of a rendered Secret.
// Its text is JSON, so that it is also valid where a Secret's type requires JSON.
type Placeholder struct {
	Ciphertext string `json:"sops"`
	// Base64 means that the plaintext is base64-encoded, as under a Secret's data.
	Base64 bool `json:"base64,omitempty"`
}

func (p Placeholder) String() string {
	text, _ := json.Marshal(p) // a string and a bool always encode
	return string(text)
}

// ParsePlaceholder is the inverse of Placeholder.String.
func ParsePlaceholder(text string) (p Placeholder, ok bool) {
	ok = json.Unmarshal([]byte(text), &p) == nil && ParseType(p.Ciphertext) != "" && p.String() == text
	return p, ok
}
