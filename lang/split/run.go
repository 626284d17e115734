package split

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

const (
	// firstBatchSize keeps a worker's heap small, which makes garbage collection cheap.
	firstBatchSize = 16
	// maxOverhead is how much a batch may evaluate besides its parts before batches grow.
	maxOverhead = 0.25
	// slowBatch makes batches grow too: their parts may share a costly computation that
	// leaves only a small value.
	slowBatch = 2 * time.Second
	// maxResultSize bounds the new results of a program, in bytes. They are decoded outside
	// of the workers, where no memory limit applies.
	maxResultSize = 64 << 20
)

// run finds or evaluates the results of one plan.
type run struct {
	*Evaluator
	program lang.Program
	plan    *Plan

	mu      sync.Mutex
	results []*Result
	// queue has the parts that no batch has taken yet, by group.
	queue  []int
	failed []int
	// isHalted means that a whole batch has failed, so the others probably would too.
	isHalted   bool
	batchSize  int
	resultSize int
}

func newRun(e *Evaluator, p lang.Program, plan *Plan) *run {
	r := &run{Evaluator: e, program: p, plan: plan, results: make([]*Result, len(plan.Parts)), batchSize: firstBatchSize}
	for i, part := range plan.Parts {
		r.results[i] = e.Cache.find(part, plan.Facts)
		if r.results[i] == nil {
			r.queue = append(r.queue, i)
		}
	}

	slices.SortStableFunc(r.queue, func(a, b int) int { return cmp.Compare(plan.Parts[a].Group, plan.Parts[b].Group) })
	return r
}

// complete fills r.results, or returns the program's errors.
func (r *run) complete(ctx context.Context) error {
	for len(r.queue) > 0 {
		if err := r.evaluateQueue(ctx); err != nil {
			return err
		}
		if len(r.failed) == 0 {
			break
		}

		// The failed parts are evaluated together, because one error can hide another.
		batch := Batch{Parts: r.failed, Goal: FirstErrors}
		if !r.FailFast {
			batch = Batch{Parts: append(r.failed, r.queue...), Goal: AllErrors}
			r.queue = nil
		}

		r.failed = nil
		r.isHalted = false
		if err := r.evaluateBatch(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) evaluateQueue(ctx context.Context) error {
	isParallel := r.Parallel > 1 && r.measureBatch() < len(r.queue)

	group, ctx := errgroup.WithContext(ctx)
	for range max(r.Parallel, 1) {
		group.Go(func() error {
			for parts := r.takeBatch(); len(parts) > 0; parts = r.takeBatch() {
				if err := r.evaluateBatch(ctx, Batch{Parts: parts, IsParallel: isParallel}); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return group.Wait()
}

// measureBatch returns the length of the next batch, which divides no group.
func (r *run) measureBatch() int {
	n := min(r.batchSize, len(r.queue))
	for n < len(r.queue) && r.plan.Parts[r.queue[n]].Group == r.plan.Parts[r.queue[n-1]].Group {
		n++
	}
	return n
}

func (r *run) takeBatch() []int {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.isHalted {
		return nil
	}

	parts := r.queue[:r.measureBatch()]
	r.queue = r.queue[len(parts):]
	return parts
}

func (r *run) evaluateBatch(ctx context.Context, b Batch) error {
	b.State = r.plan.State
	start := time.Now()

	outcome, err := r.Backend.Evaluate(ctx, r.program, b)
	if err != nil {
		return err
	}
	if outcome.Obstacle.Text != "" {
		return obstacleError{outcome.Obstacle}
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	growth := outcome.Overhead / maxOverhead
	if time.Since(start) > slowBatch {
		growth = max(growth, 2)
	}
	if growth > 1 {
		r.batchSize = max(r.batchSize, int(growth*float64(len(b.Parts))))
	}

	r.isHalted = r.isHalted || len(outcome.Results) == 0
	return r.addResults(b, outcome)
}

func (r *run) addResults(b Batch, outcome *Outcome) error {
	for _, i := range b.Parts {
		data, ok := outcome.Results[i]
		if !ok {
			r.failed = append(r.failed, i)
			continue
		}

		r.resultSize += len(data)
		if r.resultSize > maxResultSize {
			return obstacleError{diag.Note{Text: "its value is too large to cache in parts"}}
		}

		result, err := r.Cache.add(r.plan.Parts[i].Key, data)
		if err != nil {
			return err
		}
		r.results[i] = result
	}
	return nil
}
