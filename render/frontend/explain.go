package frontend

import (
	"context"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
)

// ExplainFields is [Explain] for the fields of documents, which the unit's patches may have
// changed or moved. The steps of patches come first, starting with the last patch.
func ExplainFields(ctx context.Context, o render.Options, fields []render.DocumentField) ([]lang.Explanation, error) {
	histories, err := replayPatches(ctx, o)
	if err != nil {
		return nil, err
	}

	explanations := make([]lang.Explanation, len(fields))
	var paths []string
	var asked []int
	for i, f := range fields {
		steps, path, isInProgram := histories.TraceField(f)
		explanations[i] = lang.Explanation{Path: f.Document + f.Path, Steps: steps}
		if isInProgram {
			paths = append(paths, f.Document+path)
			asked = append(asked, i)
		}
	}

	answers, err := Explain(ctx, o, paths)
	if err != nil {
		return nil, err
	}
	for n, i := range asked {
		e := &explanations[i]
		if len(e.Steps) == 0 {
			*e = answers[n]
			continue
		}

		for _, step := range answers[n].Steps {
			if step.Effect == lang.Gives {
				step.Effect = lang.Overridden
			}
			e.Steps = append(e.Steps, step)
		}
	}
	return explanations, nil
}

func replayPatches(ctx context.Context, o render.Options) (render.PatchHistories, error) {
	if len(o.Settings.Patches) == 0 {
		return nil, nil
	}

	o.Probe = true
	result, language, err := evaluate(ctx, o, lang.Program{})
	if err != nil {
		return nil, err
	}
	return render.ReplayPatches(o, language, result)
}
