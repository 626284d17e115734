package workspace

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/split"
	"github.com/writ-dev/writ/lang/worker"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/units"
	"github.com/writ-dev/writ/stdlib"
)

// cancelDelay lets a short evaluation finish after a keystroke. Cancelling it kills the
// worker, and a new one must load the library again.
const cancelDelay = 100 * time.Millisecond

// codeNoDocuments is the error of a program without documents.
const codeNoDocuments = "RENDER003"

// memo keeps the results of rendering and linting until a file that they read changes.
type memo struct {
	pool      *worker.Pool
	split     *split.Evaluator
	documents render.DocumentCache

	mu      sync.Mutex
	results map[string]*result
	// good has the last successful rendering of each program, whatever its inputs were.
	good map[string]*result
	// used has the keys of both maps that were needed since the last trim.
	used map[string]bool
}

// result is a rendering or an analysis.
type result struct {
	bundle   *render.Bundle
	findings diag.List
	err      diag.List
	entry    string
	reads    []lang.Read
	// buffers were open when it was last current. Only the results of render have them.
	buffers Buffers
	// isStale means that it stands in for a failure.
	isStale bool
}

func newMemo(pool *worker.Pool) *memo {
	parts := &split.Evaluator{
		Backend:  split.Remote{Pool: pool},
		Cache:    &split.Cache{},
		Whole:    pool.Evaluator(string(render.CUE)),
		Parallel: runtime.GOMAXPROCS(0),
		FailFast: true,
	}
	return &memo{pool: pool, split: parts, results: map[string]*result{}, good: map[string]*result{}, used: map[string]bool{}}
}

func findRead(reads []lang.Read, file string) (lang.Read, bool) {
	i, found := slices.BinarySearchFunc(reads, file, func(r lang.Read, file string) int { return strings.Compare(r.File, file) })
	if !found {
		return lang.Read{}, false
	}
	return reads[i], true
}

// forgetFile drops what depends on another content of a file than module has now.
func (m *memo) forgetFile(module fs.FS, file string) {
	digest, isKnown := lang.Read{File: file}.Again(module, nil), false
	maps.DeleteFunc(m.results, func(_ string, r *result) bool {
		read, ok := findRead(r.reads, file)
		isKnown = isKnown || ok && r.bundle != nil
		return ok && (r.err != nil || read.SHA256 != digest)
	})
	// What a failure read is not recorded. It is retried for its own files, and for
	// any that no program is known to read.
	maps.DeleteFunc(m.results, func(_ string, r *result) bool {
		return r.err != nil && (!isKnown || r.entry == file || r.entry == path.Dir(file) ||
			slices.ContainsFunc(r.err, func(d diag.Diagnostic) bool { return d.Pos.File == file }))
	})
}

// forgetChanged reads all files again, and drops what depends on those that changed. It
// also drops failures, except for those that took until the time limit.
func (m *memo) forgetChanged(ctx context.Context, module fs.FS) {
	digests := map[string]string{}
	hasChanged := func(r lang.Read) bool {
		digest, ok := digests[r.File]
		if !ok && ctx.Err() == nil && !lang.IsLibrary(r.File) {
			digest, ok = r.Again(module, stdlib.FS()), true
			digests[r.File] = digest
		}
		return ok && digest != r.SHA256
	}
	maps.DeleteFunc(m.results, func(_ string, r *result) bool {
		return r.err != nil && r.err[0].Code != lang.CodeTime || slices.ContainsFunc(r.reads, hasChanged)
	})
}

// trim drops what was not needed since the last trim. Without all, it leaves analyses alone.
func (m *memo) trim(all bool) {
	isUnused := func(key string, _ *result) bool { return !m.used[key] && (all || !strings.HasPrefix(key, lintKey)) }
	maps.DeleteFunc(m.results, isUnused)
	maps.DeleteFunc(m.good, isUnused)
	clear(m.used)
	m.split.Cache.Trim()
	m.documents.Trim()
}

// recall returns the result for a key, and computes it if necessary.
func (m *memo) recall(ctx context.Context, key string, compute func(context.Context) (*result, error)) (*result, error) {
	m.mu.Lock()
	r := m.results[key]
	m.used[key] = true
	m.mu.Unlock()
	if r != nil || ctx.Err() != nil {
		return r, ctx.Err()
	}
	delayed, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(cancelDelay, cancel) })()
	r, err := compute(delayed)
	problems, isProblem := errors.AsType[diag.List](err)
	if err != nil && !isProblem {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	r.err, m.results[key] = problems, r
	return r, nil
}

// render is frontend.Render. For a program that fails, it returns the last good documents with
// the errors, so that the checks of other programs still see them. from is what made the bundle.
func (m *memo) render(ctx context.Context, o render.Options, buffers Buffers) (_ *render.Bundle, from *result, _ error) {
	key, err := json.Marshal([]any{o.Entry, o.Inputs, o.Offers, o.Namespace, o.FallbackNamespace, o.Settings, o.Optional, o.Probe})
	if err != nil {
		return nil, nil, err
	}
	program := fmt.Sprint(o.Entry, "\x00", o.Settings.Environment, "\x00", o.Namespace)
	r, err := m.recall(ctx, string(key), func(ctx context.Context) (*result, error) {
		renderer := units.New(nil, units.ElsewhereUnjudged(m.pool.Do))
		renderer.Split = m.split
		o.Documents = &m.documents

		b, err := renderer.Render(ctx, o)
		r := &result{bundle: b, entry: o.Entry}
		m.mu.Lock()
		defer m.mu.Unlock()
		if last := m.good[program]; b != nil {
			r.reads = b.Reads
		} else if last != nil {
			r.reads = last.reads
		}
		return r, err
	})
	if err != nil {
		return nil, nil, err
	}
	from = &result{bundle: r.bundle, err: r.err, reads: r.reads, buffers: buffers}
	if !o.Probe {
		from = m.chooseGood(program, from)
	}
	if from.bundle == nil {
		return nil, from, slices.Clone(r.err)
	}
	b := *from.bundle // render.All changes these two
	b.SecretInputs, b.Warnings = slices.Clone(b.SecretInputs), slices.Clone(b.Warnings)
	return &b, from, slices.Clone(r.err).Err()
}

// chooseGood returns r, or the program's last good result if r has failed without documents.
// To have none is no such failure: an old result would hide that.
func (m *memo) chooseGood(program string, r *result) *result {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.used[program] = true; r.bundle != nil && (r.err == nil || r.err[0].Code == codeNoDocuments || len(r.bundle.Documents) > 0) {
		m.good[program] = r
	} else if last := m.good[program]; last != nil {
		r = new(*last)
		r.isStale = true
	}
	return r
}

const lintKey = "lint "

// Lint implements lang.Linter for Jsonnet.
func (m *memo) Lint(ctx context.Context, p lang.Program) (diag.List, []lang.Read, error) {
	r, err := m.recall(ctx, fmt.Sprint(lintKey, p.Entry, p.Settings.Search), func(ctx context.Context) (*result, error) {
		findings, reads, err := m.pool.Linter(string(render.Jsonnet)).Lint(ctx, p)
		return &result{findings: findings, reads: reads, entry: p.Entry}, err
	})
	if err != nil {
		return nil, nil, err
	}
	return slices.Clone(r.findings), r.reads, slices.Clone(r.err).Err()
}
