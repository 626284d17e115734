package source

import (
	"strings"

	"github.com/writ-dev/writ/lang/cue"
)

const (
	// maxWidth leaves room below 100 columns for the formatter's alignment.
	maxWidth = 94
	tabWidth = 4
)

// formatLine returns a value on one line, but for multi-line strings.
func formatLine(n *Node) string {
	if n.isScalar() {
		return n.formatScalar()
	}
	var parts []string
	for _, item := range n.Items {
		parts = append(parts, formatLine(item))
	}
	if len(parts) > 0 {
		return "[" + strings.Join(parts, ", ") + "]"
	}
	for _, f := range n.Fields {
		labels, value := joinLabels(f)
		parts = append(parts, labels+formatLine(value))
	}
	return "{" + strings.Join(parts, ", ") + "}"
}

// joinLabels writes nested structs of one field as "a: b: c: ".
func joinLabels(f Field) (string, *Node) {
	var labels strings.Builder
	labels.WriteString(cue.QuoteLabel(f.Name) + ": ")
	for f.Value.reference == "" && len(f.Value.Fields) == 1 {
		f = f.Value.Fields[0]
		labels.WriteString(cue.QuoteLabel(f.Name) + ": ")
	}
	return labels.String(), f.Value
}

// formatValue returns prefix and the value, on one line if that fits at this depth.
func formatValue(prefix string, n *Node, depth int) string {
	line := prefix + formatLine(n)
	if n.isScalar() || depth*tabWidth+len(line) <= maxWidth && !strings.Contains(line, "\n") {
		return line
	}
	if len(n.Fields) > 0 {
		return prefix + formatBlock(n, depth)
	}
	if len(n.Items[0].Fields) > 0 && len(n.Items) == 1 {
		return prefix + "[" + formatBlock(n.Items[0], depth) + "]"
	}
	var text strings.Builder
	text.WriteString(prefix + "[\n")
	for _, item := range n.Items {
		text.WriteString(formatValue("", item, depth+1) + ",\n")
	}
	return text.String() + "]"
}

// formatBlock returns a struct with one field on each line.
func formatBlock(n *Node, depth int) string {
	var b strings.Builder
	b.WriteString("{\n")
	for _, f := range n.Fields {
		b.WriteString(formatField(f, depth+1) + "\n")
	}
	return b.String() + "}"
}

func formatField(f Field, depth int) string {
	labels, value := joinLabels(f)
	isTooLong := value.isScalar() && depth*tabWidth+len(labels)+len(value.formatScalar()) > maxWidth
	if isTooLong && value != f.Value && len(labels) > maxWidth/2 {
		// Break the chain before its last label.
		last := f.Value
		for last.Fields[0].Value != value {
			last = last.Fields[0].Value
		}
		return strings.TrimSuffix(labels, cue.QuoteLabel(last.Fields[0].Name)+": ") + formatBlock(last, depth)
	}
	return formatValue(labels, value, depth)
}
