package survey

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/lang"
)

// Format returns the proposal as a project file, with a comment for each field.
func (p *Proposal) Format() string {
	var b strings.Builder
	b.WriteString("# This section tells writ check and writ diff how the repository is deployed. Correct it, and commit it.\n")
	b.WriteString("repository:\n")

	if len(p.Roots) > 0 {
		b.WriteString("  # These are applied to clusters. An error in what they do not lead to is only a warning.\n")
		b.WriteString("  roots:\n")
		writePatterns(&b, "  - ", p.Roots)
	}
	if len(p.Candidates) > 0 {
		b.WriteString("  # No entry point deploys these. Add the paths that you apply in another way.\n")
		writePatterns(&b, "  # - ", p.Candidates)
	}

	if len(p.Exclude) > 0 {
		b.WriteString("  # These are templates or the files of other tools. They are neither checked nor reviewed.\n")
		b.WriteString("  exclude:\n")
		writePatterns(&b, "  - ", p.Exclude)
	}

	p.writeReleases(&b)

	if len(p.Plugins) > 0 {
		b.WriteString("  # Each Argo CD plugin returns the output of this tool. Remove a plugin that does more.\n")
		b.WriteString("  plugins:\n")
		for _, name := range slices.Sorted(maps.Keys(p.Plugins)) {
			fmt.Fprintf(&b, "    %s: %s\n", quote(name), p.Plugins[name])
		}
	}
	return b.String()
}

func (p *Proposal) writeReleases(b *strings.Builder) {
	if len(p.Releases) > 0 {
		b.WriteString("  # Each release of a chart is rendered with its values files, in this order.\n")
		b.WriteString("  charts:\n")
	}

	for i, r := range p.Releases {
		if i == 0 || r.Chart != p.Releases[i-1].Chart {
			fmt.Fprintf(b, "    %s:\n", quote(r.Chart))
		}
		fmt.Fprintf(b, "      %s: [%s]\n", quote(r.Name), quote(r.Values[0]))
	}
}

func writePatterns(b *strings.Builder, prefix string, names []string) {
	for _, name := range names {
		b.WriteString(prefix + quote(lang.EscapePattern(name)) + "\n")
	}
}

// plainText matches a text that YAML reads as a string without quotes.
var plainText = regexp.MustCompile(`^[A-Za-z][\w./-]*$`)

func quote(text string) string {
	isKeyword := slices.Contains([]string{"true", "false", "null"}, strings.ToLower(text))
	if plainText.MatchString(text) && !isKeyword {
		return text
	}
	return strconv.Quote(text)
}
