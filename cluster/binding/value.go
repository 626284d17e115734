package binding

import (
	"net/url"
	"slices"
	"strings"
)

// Value is the content of an entry or a variable.
type Value []Part

// Part is literal text, or a credential.
type Part struct {
	Text string
	// Key names a credential: a key of the login's Secret, or for a provisioned instance
	// "username" or "password".
	Key string
	// IsEscaped says that the credential is percent-encoded, as part of a URL.
	IsEscaped bool
}

// Fill returns the text of a value, with credentials by key.
func (v Value) Fill(credentials map[string]string) string {
	var text strings.Builder
	for _, p := range v {
		switch {
		case p.Key == "":
			text.WriteString(p.Text)
		case p.IsEscaped:
			text.WriteString(Escape(credentials[p.Key]))
		default:
			text.WriteString(credentials[p.Key])
		}
	}
	return text.String()
}

// HasCredential reports whether a value must be kept secret.
func (v Value) HasCredential() bool {
	return slices.ContainsFunc(v, func(p Part) bool { return p.Key != "" })
}

// FindKey returns the key of a value that is one credential as it stands, or "".
func (v Value) FindKey() string {
	if len(v) != 1 || v[0].IsEscaped {
		return ""
	}
	return v[0].Key
}

// Escape percent-encodes text, so that it may stand in any part of a URL.
func Escape(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

// escape encodes the credentials of a value and, with all, its text too.
func (v Value) escape(all bool) Value {
	escaped := slices.Clone(v)
	for i, p := range escaped {
		if p.Key != "" {
			escaped[i].IsEscaped = true
		} else if all {
			escaped[i].Text = Escape(p.Text)
		}
	}
	return escaped
}

// measure returns a lower bound of a value's length that also grows with its parts.
func (v Value) measure() (length int) {
	for _, p := range v {
		length += max(len(p.Text), 1)
	}
	return length
}
