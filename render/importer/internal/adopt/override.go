package adopt

import (
	"context"
	"slices"
	"strings"
	"testing/fstest"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/importer/internal/source"
)

// mismatch says why a unit does not render its manifests.
type mismatch struct {
	document *manifest // nil if it is not known
	reason   string
}

func (m *mismatch) Error() string { return m.reason }

// completeUnit adds the overrides with which a unit renders exactly the manifests.
func completeUnit(ctx context.Context, u *source.Unit, want []*manifest) *mismatch {
	for pass := range 2 { // the second one verifies the overrides
		b, err := frontend.Render(ctx, render.Options{FS: fstest.MapFS{"unit.cue": {Data: u.Program()}}, Entry: "unit.cue"})
		if err != nil {
			return &mismatch{reason: "the library rejects it: " + diag.From(err)[0].Message}
		}
		if len(b.Documents) != len(want) {
			return &mismatch{reason: "the library renders other documents"}
		}
		isComplete := true
		for _, m := range want {
			d, ok := b.Find(m.key)
			got, err := source.Parse(d.Written())
			if !ok || err != nil {
				return &mismatch{m, "the library does not render " + m.key.String()}
			}
			if got.Equal(m.Node) {
				continue
			}
			missing, conflict := subtractValue(m.Node, got, "")
			if conflict != "" || pass > 0 {
				return &mismatch{m, "the library renders " + m.key.Kind + conflict + " differently"}
			}
			steps := render.SplitPath(d.Origin.Path)
			mergeValue(u.Spec, missing, "documents", strings.Trim(steps[len(steps)-1], `.["]`))
			isComplete = false
		}
		if isComplete {
			break
		}
	}
	return nil
}

// subtractValue returns what must be unified with got to give want. If nothing can,
// it returns the path of the conflict.
func subtractValue(want, got *source.Node, path string) (missing *source.Node, conflict string) {
	switch {
	case got == nil:
		return want.Clone(), ""
	case want.Equal(got):
		return nil, ""
	case want == nil || want.Kind != got.Kind || len(want.Items) < len(got.Items) || want.Kind < lang.List:
		return nil, path
	}
	missing = &source.Node{Kind: want.Kind}
	for i, item := range want.Items {
		var have *source.Node
		if i < len(got.Items) {
			have = got.Items[i]
		}
		rest, conflict := subtractValue(item, have, lang.JoinIndex(path, i))
		if conflict != "" || rest == nil && item.Kind != lang.Object {
			return nil, lang.JoinIndex(path, i)
		}
		if rest == nil {
			rest = source.NewStruct()
		}
		missing.Items = append(missing.Items, rest)
	}
	for _, f := range slices.Concat(want.Fields, got.Fields) {
		if missing.Get(f.Name) != nil {
			continue
		}
		rest, conflict := subtractValue(want.Get(f.Name), got.Get(f.Name), lang.JoinField(path, f.Name))
		if conflict != "" {
			return nil, conflict
		}
		missing.Set(rest, f.Name)
	}
	return missing, ""
}

// mergeValue sets the leaves of value below a path, and keeps other fields there.
func mergeValue(into, value *source.Node, path ...string) {
	if len(value.Fields) == 0 {
		into.Set(value, path...)
	}
	for _, f := range value.Fields {
		mergeValue(into, f.Value, append(slices.Clip(path), f.Name)...)
	}
}
