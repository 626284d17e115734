package project

import (
	"runtime"

	"github.com/writ-dev/writ/lang/split"
	"github.com/writ-dev/writ/lang/worker"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/cache"
	"github.com/writ-dev/writ/stdlib"
)

// newSplitEvaluator returns nil if CUE packages are to be evaluated whole. Limits apply to
// each batch of parts, so a package could exceed MaxLimits many times over.
func (r Runtime) newSplitEvaluator(pool *worker.Pool, session *cache.Session) *split.Evaluator {
	if pool == nil || r.MaxLimits != (render.Limits{}) {
		return nil
	}

	e := &split.Evaluator{
		Backend:  split.Remote{Pool: pool},
		Cache:    &split.Cache{},
		Whole:    pool.Evaluator(string(render.CUE)),
		Parallel: runtime.GOMAXPROCS(0),
	}
	if session != nil {
		e.Cache.Store = session
	}
	return e
}

// splitModule makes a module evaluate CUE in parts, which it shares with other commands.
func (r Runtime) splitModule(m *Module, root string, pool *worker.Pool) {
	e := r.newSplitEvaluator(pool, nil)
	if e == nil {
		return
	}
	m.Evaluators[render.CUE] = e

	if r.OpenCache == nil {
		return
	}
	c, err := r.OpenCache()
	if err != nil {
		return
	}

	session := c.Session(root, m.FS, stdlib.FS())
	e.Cache.Store = session

	closeModule := m.Close
	m.Close = func() {
		_ = session.Close() // a lost entry is only a cache miss
		closeModule()
	}
}
