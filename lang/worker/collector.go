package worker

import (
	"context"
	"time"

	"github.com/writ-dev/writ/lang"
)

// A worker starts with a GOGC that suits CUE and many small programs. An evaluation that
// is still running after largeProgram has enough live data for that to waste memory.
const (
	largeProgram     = 25 * time.Millisecond
	largeProgramGOGC = 100
)

// frugalKey is the context key of a request's *frugality.
type frugalKey struct{}

// frugality is the change of the collector's setting during one request.
type frugality struct{ restore func() }

// SaveMemory wraps an evaluator that is fast enough to trade CPU time for memory. In a
// worker, a long evaluation with a large heap then makes the garbage collector run more often
// until the request is answered.
func SaveMemory(e lang.Evaluator) lang.Evaluator { return frugal{e} }

type frugal struct{ lang.Evaluator }

func (e frugal) Eval(ctx context.Context, p lang.Program) (*lang.Result, error) {
	if f, ok := ctx.Value(frugalKey{}).(*frugality); ok && f.restore == nil {
		f.restore = paceCollector()
	}
	return e.Evaluator.Eval(ctx, p)
}

// allowFrugality returns the context of a request, and a function that ends it.
func allowFrugality(ctx context.Context) (context.Context, func()) {
	f := &frugality{}
	return context.WithValue(ctx, frugalKey{}, f), func() {
		if f.restore != nil {
			f.restore()
		}
	}
}
