package compare

import (
	"bytes"
	"encoding/base64"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render/project"
)

// encodedMask stands for a value of a Secret that varies.
var encodedMask = base64.StdEncoding.EncodeToString([]byte(lang.Unknown))

// listVarying names the fields that cannot be compared, of the charts whose inputs change.
func (c *comparison) listVarying(changed []string) (fields []review.Field) {
	isChanged := func(file string) bool {
		_, found := slices.BinarySearch(changed, c.next.side.relativize(file))
		return found
	}

	before := indexBuilds(c.before)
	for _, name := range slices.Sorted(maps.Keys(c.parts)) {
		for _, b := range c.parts[name].after {
			old, ok := before[identifyBuild(b)]
			if ok && hasSameValues(old, b) && !slices.ContainsFunc(b.Files, isChanged) {
				continue
			}

			for _, f := range findVarying(b) {
				f.Environment = name
				f.Pos = c.next.relocate(f.Pos)
				fields = append(fields, f)
			}
		}
	}
	return fields
}

// hasSameValues compares what the entry points of two builds pass to them.
func hasSameValues(a, b project.Build) bool {
	first, second := a.Target.Settings.Overrides, b.Target.Settings.Overrides
	if first == nil || second == nil || a.EntryPoint.IsZero() {
		return true
	}

	isEqual := func(x, y lang.Value) bool { return bytes.Equal(x.AppendJSON(nil), y.AppendJSON(nil)) }
	return bytes.Equal(a.EntryPoint.JSON(), b.EntryPoint.JSON()) && slices.EqualFunc(first.Values, second.Values, isEqual)
}

// findVarying returns the fields that were masked because two runs of a chart disagree.
// Other unknown values have a name after the mask.
func findVarying(b project.Build) (fields []review.Field) {
	if b.Target.Settings.Overrides == nil || !slices.ContainsFunc(b.Files, isChart) {
		return nil
	}

	for _, d := range b.Bundle.Documents {
		if text := string(d.Object.JSON()); !strings.Contains(text, lang.Unknown) && !strings.Contains(text, encodedMask) {
			continue
		}

		v, _ := lang.ParseJSON("", d.Object.JSON()) // it is canonical
		for at, value := range v.All() {
			if value.Text == encodedMask || slices.Contains(strings.Split(value.Text, "\n"), lang.Unknown) {
				fields = append(fields, review.Field{Key: d.Object.Key(), Pos: d.Origin.Pos, Path: at})
			}
		}
	}
	return fields
}

func isChart(file string) bool {
	return filepath.Base(file) == "Chart.yaml" || filepath.Ext(file) == ".tgz"
}
