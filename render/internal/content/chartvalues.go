package content

import (
	"cmp"
	"encoding/json"
	"io/fs"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
)

// CheckValues returns the warnings about the values of a chart that is not rendered.
func CheckValues(documents []lang.Value) (warnings diag.List) {
	for _, values := range documents {
		wrapped := lang.Value{}.With("values", values)
		var root reference.Node
		if json.Unmarshal(wrapped.AppendJSON(nil), &root.Value) != nil {
			continue // a number is out of range
		}

		for _, p := range Check(object.Key{}, root).Warnings {
			v, _ := wrapped.At(p.Path)
			warnings = append(warnings, diag.Diagnostic{
				Code: p.Code, Pos: cmp.Or(v.Pos, values.Pos), Path: strings.TrimPrefix(p.Path, ".values"), Message: p.Message, Hint: p.Hint,
			})
		}
	}
	return warnings
}

// CheckValuesFile parses a values file for CheckValues. A missing file has no values.
func CheckValuesFile(fsys fs.FS, name string) (errs, warnings diag.List) {
	data, _ := lang.ReadSource(fsys, name)
	documents, warnings, err := yaml.ParseValues(name, data)
	return diag.From(err), append(warnings, CheckValues(documents)...)
}
