package engine

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha3"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/google/go-jsonnet"
)

func listStringBuiltins() map[string]builtinFunc {
	all := map[string]builtinFunc{
		"toString(a)": func(m *Machine, a []value, _ *callSite) value {
			if is[*text](a[0]) {
				return a[0]
			}
			return value{data: m.toText(a[0])}
		},
		"escapeStringJson(str_)": func(m *Machine, a []value, _ *callSite) value {
			return newString(string(appendQuoted(nil, m.toText(a[0]).String())))
		},
		"char(n)": func(_ *Machine, a []value, _ *callSite) value {
			if n := a[0].asNumber(); n < 0 || n > utf8.MaxRune {
				fail("%v is not a code point", n)
			}
			return newString(string(rune(a[0].num)))
		},
		"substr(str,from,len)": func(_ *Machine, a []value, _ *callSite) value {
			from, n := a[1].asInteger(), a[2].asInteger()
			if from < 0 || n < 0 {
				fail("std.substr takes no negative arguments")
			}
			return newString(as[*text](a[0]).slice(from, from+n))
		},
		"strReplace(str,from,to)": func(_ *Machine, a []value, _ *callSite) value {
			return newString(strings.ReplaceAll(a[0].asString(), readSeparator(a[1]), a[2].asString()))
		},
		"equalsIgnoreCase(str1,str2)": func(_ *Machine, a []value, _ *callSite) value {
			return newBoolean(strings.EqualFold(a[0].asString(), a[1].asString()))
		},
		"splitLimit(str,c,maxsplits)":  splitLeft,
		"splitLimitR(str,c,maxsplits)": splitRight,
		"lstripChars(str,chars)":       func(m *Machine, a []value, _ *callSite) value { return m.strip(a, strings.TrimLeftFunc) },
		"rstripChars(str,chars)":       func(m *Machine, a []value, _ *callSite) value { return m.strip(a, strings.TrimRightFunc) },
		"stripChars(str,chars)":        func(m *Machine, a []value, _ *callSite) value { return m.strip(a, strings.TrimFunc) },
		"base64(input)":                (*Machine).encodeBase64,
		"decodeUTF8(arr)":              func(m *Machine, a []value, _ *callSite) value { return newValidString(string(m.readBytes(a[0]))) },
	}
	for signature, f := range listStringConversions() {
		all[signature] = func(_ *Machine, a []value, _ *callSite) value { return f(a[0].asString()) }
	}
	return all
}

// listStringConversions returns the builtins that take one string.
func listStringConversions() map[string]func(string) value {
	return map[string]func(string) value{
		"isEmpty(str)":           func(s string) value { return newBoolean(s == "") },
		"trim(str)":              func(s string) value { return newString(strings.TrimSpace(s)) },
		"encodeUTF8(str)":        splitBytes,
		"base64Decode(str)":      func(s string) value { return newValidString(decodeBase64(s)) },
		"base64DecodeBytes(str)": func(s string) value { return splitBytes(decodeBase64(s)) },
		"parseJson(str)":         parseJSON,
		"parseYaml(str)":         parseYAML,
		"md5(s)":                 func(s string) value { return digest(md5.New(), s) },
		"sha1(s)":                func(s string) value { return digest(sha1.New(), s) },
		"sha256(s)":              func(s string) value { return digest(sha256.New(), s) },
		"sha512(s)":              func(s string) value { return digest(sha512.New(), s) },
		"sha3(s)":                func(s string) value { return digest(sha3.New512(), s) },
		"codepoint(str)": func(s string) value {
			r, size := utf8.DecodeRuneInString(s)
			if size == 0 || size < len(s) {
				fail("std.codepoint takes one character")
			}
			return newInteger(int(r))
		},
		"parseInt(str)": func(s string) value {
			n, err := strconv.ParseInt(s, 10, 64)
			if err != nil {
				fail("%s is not an integer", s)
			}
			return newNumber(float64(n))
		},
	}
}

func digest(h hash.Hash, s string) value {
	_, _ = io.WriteString(h, s) // a hash never fails
	return newString(hex.EncodeToString(h.Sum(nil)))
}

func readSeparator(v value) string {
	if v.asString() == "" {
		fail("the separator is empty")
	}
	return v.asString()
}

// readSplitLimit returns the greatest number of parts, or -1.
func readSplitLimit(v value) int {
	n := v.asInteger()
	switch {
	case n < -1:
		fail("the limit is negative")
	case n >= 0:
		n++
	}
	return n
}

func newStrings(all []string) value {
	return makeArray(len(all), func(i int) value { return newString(all[i]) })
}

func splitLeft(_ *Machine, a []value, _ *callSite) value {
	return newStrings(strings.SplitN(a[0].asString(), readSeparator(a[1]), readSplitLimit(a[2])))
}

func splitRight(_ *Machine, a []value, _ *callSite) value {
	rest, separator, limit := a[0].asString(), readSeparator(a[1]), readSplitLimit(a[2])
	var parts []string
	for i := strings.LastIndex(rest, separator); i >= 0 && len(parts)+1 != limit; i = strings.LastIndex(rest, separator) {
		parts, rest = append(parts, rest[i+len(separator):]), rest[:i]
	}
	parts = append(parts, rest)
	slices.Reverse(parts)
	return newStrings(parts)
}

func (m *Machine) strip(a []value, trim func(string, func(rune) bool) string) value {
	return newString(trim(a[0].asString(), func(r rune) bool { return m.hasMember(a[1], newString(string(r))) }))
}

func (m *Machine) readBytes(v value) []byte {
	var all []byte
	for _, t := range as[*array](v).items {
		n := m.force(t).asInteger()
		if n < 0 || n > 255 {
			fail("%d is not a byte", n)
		}
		all = append(all, byte(n))
	}
	return all
}

func (m *Machine) encodeBase64(a []value, _ *callSite) value {
	if !is[*text](a[0]) {
		return newString(base64.StdEncoding.EncodeToString(m.readBytes(a[0])))
	}
	s := a[0].asString()
	if strings.ContainsFunc(s, func(r rune) bool { return r > 255 }) {
		fail("std.base64 takes no code points above 255")
	}
	return newString(base64.StdEncoding.EncodeToString([]byte(s)))
}

func decodeBase64(s string) string {
	decoded, err := base64.StdEncoding.DecodeString(s)
	if err != nil || len(s)%4 != 0 {
		fail("the string is not base64")
	}
	return string(decoded)
}

// parseYAML returns an array for a stream, and else its one document.
func parseYAML(s string) value {
	decoder := jsonnet.NewYAMLToJSONDecoder(strings.NewReader(s))
	var documents []any
	for {
		var document any
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			fail("invalid YAML: %v", err)
		}
		documents = append(documents, document)
	}
	switch {
	case len(documents) == 0:
		return value{data: null{}}
	case decoder.IsStream():
		return importData(documents)
	}
	return importData(documents[0])
}
