// Package binding composes what a consumer learns about a Dependency: the entries of its
// binding, and the environment variables that are made of them.
//
// A Value keeps credentials apart from the text around them. So one result serves
// checks, which know no credential, Writ's server, which fills them in, and the compiler
// for Kubernetes, which refers to them.
package binding

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

// maxLength bounds a template, and the text that it expands to, in bytes.
const maxLength = 32 << 10

// segment is literal text, or a reference to an entry.
type segment struct {
	text, entry string
	// isInURL says that the reference follows "://" in the same word.
	isInURL bool
}

// openURL matches text that ends inside a URL.
var openURL = regexp.MustCompile(`://[^\s"']*$`)

// parseTemplate splits text at each ${NAME}. "$${" stands for "${".
func parseTemplate(text string) ([]segment, error) {
	if len(text) > maxLength {
		return nil, fmt.Errorf("is longer than %d bytes", maxLength)
	}

	var segments []segment
	isInURL := false
	for text != "" {
		literal, rest, found := strings.Cut(text, "${")
		isInURL = openURL.MatchString(literal) || isInURL && !strings.ContainsAny(literal, " \t\r\n\"'")
		if found && strings.HasSuffix(literal, "$") {
			segments = append(segments, segment{text: literal + "{"})
			text = rest
			continue
		}

		segments = append(segments, segment{text: literal})
		if !found {
			break
		}

		name, rest, isClosed := strings.Cut(rest, "}")
		if !isClosed {
			return nil, errors.New(`has a "${" without a "}"`)
		}
		isRaw := strings.HasSuffix(name, "|raw")
		name = strings.TrimSuffix(name, "|raw")
		if !isEntryName(name) {
			return nil, fmt.Errorf("${%s} does not name an entry", name)
		}

		segments = append(segments, segment{entry: name, isInURL: isInURL && !isRaw})
		text = rest
	}
	return segments, nil
}

// parseVariable parses the value of a variable: a template, or the name of one entry.
func parseVariable(text string) ([]segment, error) {
	if strings.Contains(text, "${") {
		return parseTemplate(text)
	}
	if !isEntryName(text) {
		return nil, errors.New("is neither the name of an entry nor text with ${ENTRY}")
	}
	return []segment{{entry: text}}, nil
}

func isEntryName(name string) bool { return len(validation.IsConfigMapKey(name)) == 0 }

// ValidateTemplate checks the syntax of text that may refer to entries.
func ValidateTemplate(text string) error {
	_, err := parseTemplate(text)
	return err
}

// ValidateVariable checks the syntax of a variable's value.
func ValidateVariable(text string) error {
	_, err := parseVariable(text)
	return err
}

// ListReferences returns the entries that a valid variable refers to.
func ListReferences(text string) (names []string) {
	segments, _ := parseVariable(text)
	for _, s := range segments {
		if s.entry != "" {
			names = append(names, s.entry)
		}
	}
	return names
}
