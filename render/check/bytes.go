package check

import (
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/structural"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/schema"
)

// CodeBytes is the code of warnings about CUE bytes in a field that takes text.
const CodeBytes = "BytesAsText"

const bytesHint = `use double quotes, "\(x)" to convert bytes, or type=text in @embed; if base64 is intended, use base64.Encode`

// listBytes returns the warnings of reportBytes, for Bundle.
func listBytes(documents []render.Document, o Options) []Finding {
	if !slices.ContainsFunc(documents, func(d render.Document) bool { return d.Origin.HasBytes() }) {
		return nil
	}

	c := &checker{report: &Report{}, reportedBytes: map[diag.Position]bool{}}
	c.custom = definitions(documents, o.Definitions, o.Cache, func(int) bool { return false })
	for _, d := range documents {
		c.reportBytes(d, nil)
	}
	return c.report.Findings
}

// reportBytes warns of the bytes in a document's text fields, once for each source
// position. If the encoded value is among the problems, that problem gets a hint instead.
func (c *checker) reportBytes(d render.Document, problems []api.Problem) {
	if !d.Origin.HasBytes() {
		return
	}

	for _, at := range c.findBytes(d.Origin.Value(), nil, "") {
		rejected := slices.IndexFunc(problems, func(p api.Problem) bool {
			concrete, _, _ := d.Origin.Concrete(p.Path)
			return concrete == at
		})

		f := finding(Warning, d.Object.Key(), d.Origin, api.Problem{
			Code: CodeBytes, Path: at, Hint: bytesHint,
			Message: "is bytes, which are rendered as base64, but the field takes text",
		})
		if rejected >= 0 {
			problems[rejected].Hint = "the value is bytes, which are rendered as base64: " + bytesHint
		} else if !c.reportedBytes[f.Pos] {
			c.add(f)
		}
		c.reportedBytes[f.Pos] = true
	}
}

// findBytes returns the paths of the bytes that s does not declare as base64. s may be nil.
func (c *checker) findBytes(v lang.Value, s *structural.Schema, at string) (paths []string) {
	apiVersion := v.Get("apiVersion").Text
	kind := v.Get("kind").Text
	isDocument := apiVersion != "" && kind != "" && (s == nil || s.Embedded || len(s.Properties) == 0)
	if isDocument {
		s = c.findSchema(apiVersion, kind)
		if s == nil {
			return c.findBytes(v.Get("metadata"), nil, at+".metadata")
		}
	}
	if s == nil {
		s = &structural.Schema{}
	}

	if v.IsBytes && v.Text != "" && s.Format != "byte" {
		return []string{at}
	}

	for i, item := range v.Items {
		paths = append(paths, c.findBytes(item, s.Items, lang.JoinIndex(at, i))...)
	}
	for _, f := range v.Fields {
		// Many CRDs declare caBundle as a plain string. As the key of a map it means nothing.
		isCABundle := strings.EqualFold(f.Name, "caBundle") && s.Values == nil
		if !isCABundle {
			paths = append(paths, c.findBytes(f.Value, s.Property(f.Name), lang.JoinField(at, f.Name))...)
		}
	}
	return paths
}

// findSchema returns nil for a kind that is not built in and has no CRD.
func (c *checker) findSchema(apiVersion, kind string) *structural.Schema {
	if k, ok := schema.Lookup(apiVersion, kind); ok {
		return schema.Fields(k)
	}

	group := path.Dir(apiVersion)
	if group == api.Group {
		return &structural.Schema{} // the kinds that users write have no base64 fields
	}

	defined, ok := c.custom.kinds[groupKind(group, kind)]
	if !ok {
		return nil
	}

	crd, _ := defined.parse(defined.isValid) // its problems are reported with the CRD
	if version, ok := crd.Version(path.Base(apiVersion)); ok {
		return version.Schema
	}
	return nil
}
