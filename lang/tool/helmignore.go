package tool

import (
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

const helmIgnoreFile = ".helmignore"

// ignoreRules are the patterns of a .helmignore. Unlike in Git, any one of them excludes
// a file, and "!" excludes whatever does not match.
type ignoreRules []string

// parseIgnoreRules leaves invalid patterns for helm to report.
func parseIgnoreRules(text string) (rules ignoreRules) {
	for line := range strings.Lines(string(lang.DecodeText([]byte(text)))) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' {
			rules = append(rules, line)
		}
	}
	return rules
}

// excludes takes a path inside the chart. It keeps the rules' own file, which helm reads.
func (rules ignoreRules) excludes(name string, isDir bool) bool {
	return name != helmIgnoreFile && slices.ContainsFunc(rules, func(rule string) bool {
		rule, isNegated := strings.CutPrefix(rule, "!")
		rule, needsDir := strings.CutSuffix(rule, "/")
		subject := name
		if !strings.Contains(rule, "/") {
			subject = path.Base(name)
		}

		matches, _ := path.Match(strings.TrimPrefix(rule, "/"), subject)
		return isNegated != (matches && (isDir || !needsDir))
	})
}

// walkChart visits the files that helm loads from a chart's directory.
func (f *chartFiles) walkChart(chart string, visit func(name string) error) error {
	var rules ignoreRules
	file := path.Join(chart, helmIgnoreFile)
	if _, err := f.reader.Stat(file); err == nil && !f.isExcluded(file) {
		text, _ := f.reader.ReadFile(file) // the visit reports the error
		rules = parseIgnoreRules(string(text))
	}

	var walk func(dir string) error
	walk = func(dir string) error {
		entries, err := f.reader.ReadDir(dir)
		if err != nil {
			return lang.Failure(diag.Position{}, dir, err)
		}

		for _, e := range entries {
			name := path.Join(dir, e.Name())
			info, err := f.reader.Stat(name)
			isDir := err == nil && info.IsDir()
			switch {
			case e.Name() == ".git", f.isExcluded(name), rules.excludes(strings.TrimPrefix(name, chart+"/"), isDir):
				continue
			case isDir:
				err = walk(name)
			default:
				err = visit(name)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	return walk(chart)
}

func (f *chartFiles) isExcluded(name string) bool {
	return slices.Contains(f.getRelease().Excluded, name)
}
