package units

import (
	"context"
	"encoding/json"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
)

// Task is the name of what Serve does.
const Task = "render"

// about is what a program is rendered with besides what lang.Program says.
type about struct {
	Namespace string `json:"namespace,omitempty"`
	Fallback  string `json:"fallback,omitempty"`
	Optional  bool   `json:"optional,omitempty"`
	Probe     bool   `json:"probe,omitempty"`
	Unjudged  bool   `json:"unjudged,omitempty"`
}

// Elsewhere is a Maker that has a worker process do the work, which do asks for
// the task; see worker.Pool.Do.
func Elsewhere(do func(ctx context.Context, task string, p lang.Program, about []byte) ([]byte, []lang.Read, error)) Maker {
	return newRemoteMaker(do, false)
}

// ElsewhereUnjudged is Elsewhere for a caller that probably needs no Judgements. They are
// made in this process when it asks for them.
func ElsewhereUnjudged(do doFunc) Maker { return newRemoteMaker(do, true) }

type doFunc = func(ctx context.Context, task string, p lang.Program, about []byte) ([]byte, []lang.Read, error)

func newRemoteMaker(do doFunc, isUnjudged bool) Maker {
	return func(ctx context.Context, o render.Options) ([]byte, []lang.Read, error) {
		b, err := json.Marshal(about{o.Namespace, o.FallbackNamespace, o.Optional, o.Probe, isUnjudged})
		if err != nil {
			return nil, nil, err
		}
		return do(ctx, Task, lang.Program{FS: o.FS, Entry: o.Entry, Inputs: o.Inputs, Offers: o.Offers, Overlay: o.Overlay, Settings: o.Settings}, b)
	}
}

// Serve is the task in the worker process; see worker.Task.
func Serve(evaluators map[render.Language]lang.Evaluator) func(ctx context.Context, p lang.Program, about []byte) ([]byte, []lang.Read, error) {
	return func(ctx context.Context, p lang.Program, text []byte) ([]byte, []lang.Read, error) {
		var a about
		if err := json.Unmarshal(text, &a); err != nil {
			return nil, nil, err
		}
		return makeEntry(ctx, a.Unjudged, render.Options{
			FS: p.FS, Entry: p.Entry, Inputs: p.Inputs, Offers: p.Offers, Overlay: p.Overlay, Settings: p.Settings, Still: p.Still, Shared: p.Shared, Stack: p.Stack, Trace: p.Trace,
			Namespace: a.Namespace, FallbackNamespace: a.Fallback, Optional: a.Optional, Probe: a.Probe, Evaluators: evaluators,
		})
	}
}
