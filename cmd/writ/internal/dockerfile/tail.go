package dockerfile

import "strings"

const (
	maxTailBytes = 16 << 10
	maxTailLines = 25
)

// tail is a writer that keeps the end of a builder's output.
type tail struct {
	text []byte
}

func (t *tail) Write(p []byte) (int, error) {
	t.text = append(t.text, p...)
	t.text = t.text[max(0, len(t.text)-maxTailBytes):]
	return len(p), nil
}

// formatLines returns the last lines that are not empty, each after a newline.
func (t *tail) formatLines() string {
	lines := strings.FieldsFunc(string(t.text), func(r rune) bool { return r == '\n' || r == '\r' })

	var formatted strings.Builder
	for _, line := range lines[max(0, len(lines)-maxTailLines):] {
		formatted.WriteString("\n" + line)
	}
	return formatted.String()
}
