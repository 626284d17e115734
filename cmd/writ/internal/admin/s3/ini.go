package s3

import (
	"errors"
	"regexp"
	"strings"
	"unicode"
)

// section holds settings by their names in lower case. A nested setting is named PARENT.NAME.
type section map[string]string

// parseSections reads the INI dialect of the AWS CLI. Each header has single spaces and no quotes.
func parseSections(text string) (map[string]section, error) {
	if strings.Contains(text, "\x00") {
		return nil, errors.New("the file is not UTF-8; save it with that encoding")
	}

	comment := regexp.MustCompile(`(^|\s)[#;].*`)
	sections := map[string]section{}
	current := section{}
	// parent is the last setting without a value. The lines that are indented further belong to it.
	parent, parentIndent := "", 0

	text = strings.NewReplacer("\ufeff", "", "\r", "\n").Replace(text)
	for line := range strings.Lines(text) {
		indent := len(line) - len(strings.TrimLeftFunc(line, unicode.IsSpace))
		line = strings.TrimSpace(comment.ReplaceAllString(line, ""))

		if header, isHeader := strings.CutPrefix(line, "["); isHeader {
			name := normalizeHeader(header)
			if sections[name] == nil {
				sections[name] = section{}
			}
			current = sections[name]
			parent = ""
			continue
		}

		separator := strings.IndexAny(line, "=:")
		if separator < 0 {
			continue
		}
		name := strings.ToLower(strings.TrimSpace(line[:separator]))
		value := strings.Trim(strings.TrimSpace(line[separator+1:]), `"'`)

		switch {
		case parent != "" && indent > parentIndent:
			current[parent+"."+name] = value
		case value == "":
			parent = name
			parentIndent = indent
		default:
			parent = ""
			current[name] = value
		}
	}
	return sections, nil
}

func normalizeHeader(header string) string {
	name, _, _ := strings.Cut(header, "]")
	name = strings.NewReplacer(`"`, "", "'", "").Replace(name)
	return strings.Join(strings.Fields(name), " ")
}
