package split

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/worker"
)

// Task is the name under which a worker must offer Serve.
const Task = "split"

// parallelGOGC is below a worker's usual setting, because each has the whole package in memory.
const parallelGOGC = 150

// wholePrefix starts the answer about a program without parts, as no gob stream does. For a
// small program, setting up gob would take a large share of the time.
const wholePrefix = "\x00"

// Remote is the Backend of the workers in a pool.
type Remote struct{ Pool *worker.Pool }

// answer has a plan, or an outcome if the request has a batch.
type answer struct {
	Plan    Plan
	Outcome Outcome
}

// Plan implements Backend.
func (r Remote) Plan(ctx context.Context, p lang.Program) (*Plan, error) {
	a, err := r.ask(ctx, p, nil)
	return &a.Plan, err
}

// Evaluate implements Backend.
func (r Remote) Evaluate(ctx context.Context, p lang.Program, b Batch) (*Outcome, error) {
	a, err := r.ask(ctx, p, &b)
	return &a.Outcome, err
}

func (r Remote) ask(ctx context.Context, p lang.Program, b *Batch) (a answer, err error) {
	request, err := json.Marshal(b)
	if err != nil {
		return a, err
	}

	data, _, err := r.Pool.Do(ctx, Task, p, request)
	if err != nil {
		return a, err
	}

	if obstacle, isWhole := bytes.CutPrefix(data, []byte(wholePrefix)); isWhole {
		err = json.Unmarshal(obstacle, &a.Plan.Obstacle)
	} else {
		err = gob.NewDecoder(bytes.NewReader(data)).Decode(&a)
	}
	if err != nil {
		return a, fmt.Errorf("decode the parts of %s: %w", p.Entry, err)
	}
	return a, nil
}

// Serve returns the task that answers a Remote. It must run in a worker process.
func Serve(backend Backend) worker.Task {
	return func(ctx context.Context, p lang.Program, request []byte) ([]byte, []lang.Read, error) {
		var b *Batch
		if err := json.Unmarshal(request, &b); err != nil {
			return nil, nil, err
		}

		a, err := answerRequest(ctx, backend, p, b)
		if err != nil {
			return nil, nil, err
		}

		if b == nil && len(a.Plan.Parts) == 0 {
			obstacle, err := json.Marshal(a.Plan.Obstacle)
			return append([]byte(wholePrefix), obstacle...), nil, err
		}

		var data bytes.Buffer
		err = gob.NewEncoder(&data).Encode(a)
		return data.Bytes(), nil, err
	}
}

func answerRequest(ctx context.Context, backend Backend, p lang.Program, b *Batch) (answer, error) {
	if b == nil {
		plan, err := backend.Plan(ctx, p)
		if err != nil {
			return answer{}, err
		}
		return answer{Plan: *plan}, nil
	}

	// Otherwise the garbage collector takes the CPUs of the other workers for idle.
	if b.IsParallel {
		previous := runtime.GOMAXPROCS(1)
		defer runtime.GOMAXPROCS(previous)

		percent := debug.SetGCPercent(parallelGOGC)
		defer debug.SetGCPercent(percent)
	}

	outcome, err := backend.Evaluate(ctx, p, *b)
	if err != nil {
		return answer{}, err
	}
	return answer{Outcome: *outcome}, nil
}
