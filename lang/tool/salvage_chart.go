package tool

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// maxOmittedTemplates bounds the runs of helm for a chart without its dependencies.
const maxOmittedTemplates = 8

func (f *chartFiles) isSalvaged() bool {
	return f.chart.Overrides != nil && f.chart.Overrides.StubsDependencies
}

// injectStub puts an empty chart in the place of a dependency.
func (f *chartFiles) injectStub(d dependency) error {
	metadata := fmt.Appendf(nil, "{apiVersion: v2, name: %q, version: 0.0.0}", d.Name)
	return f.writeFile(path.Join(moduleDir, f.chart.Path, d.parent, "charts", lang.Digest(metadata)[:12], "Chart.yaml"), metadata)
}

// renderOwnTemplates leaves out the templates that fail, since they may need the values or
// definitions of a dependency. A template that does not parse is an error.
func (f *chartFiles) renderOwnTemplates(ctx context.Context, args []string) ([]lang.Value, error) {
	for omitted := 0; ; omitted++ {
		text, err := f.Run(ctx, "UTC", args...)
		if err == nil {
			return f.readSalvagedOutput(ctx, text)
		}
		problems := diag.From(f.diagnoseChart(err))
		cause := problems[0]
		if ctx.Err() != nil || strings.Contains(cause.Message, "parse error at (") {
			return nil, cmp.Or(ctx.Err(), problems.Err())
		}

		isTemplate := f.copied[cause.Pos.File] && strings.HasPrefix(cause.Pos.File, path.Join(f.chart.Path, "templates")+"/")
		if !isTemplate || omitted == maxOmittedTemplates {
			f.warnOfUnrendered(diag.Position{File: f.file}, "chart", cause)
			return nil, nil
		}
		f.warnOfUnrendered(cause.Pos, "template", cause)
		if err := f.writeFile(path.Join(moduleDir, cause.Pos.File), nil); err != nil {
			return nil, fmt.Errorf("leave out %s: %w", cause.Pos.File, err)
		}
	}
}

func (f *chartFiles) readSalvagedOutput(ctx context.Context, text []byte) ([]lang.Value, error) {
	output, err := parseOutput(text, f.locateDocument)
	documents := listValues(output)
	if err == nil {
		f.locateFields(documents)
		documents, err = f.applyPostRenderers(ctx, documents, output)
	}

	for _, cause := range diag.From(err) {
		f.warnOfUnrendered(diag.Position{File: f.file}, "chart", cause)
	}
	return documents, ctx.Err()
}

func (f *chartFiles) warnOfUnrendered(pos diag.Position, what string, cause diag.Diagnostic) {
	f.reader.Warn(diag.Diagnostic{
		Code: lang.CodeNotFollowed, Pos: pos, Message: "the " + what + " is not checked: it does not render without the dependencies",
		Notes: []diag.Note{{Text: cause.Message}},
	})
}
