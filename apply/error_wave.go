package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/lang/diag"
)

// WaveError reports that an apply stopped before all of its waves were committed.
type WaveError struct {
	// Wave is the number of the wave that is not ready, if Err is a [*WaitError].
	Wave int
	// Applied lists the committed waves, and Remaining the others.
	Applied, Remaining []int
	// Partial reports whether changes were applied that no revision records.
	Partial bool
	// Err is the cause. It wraps [context.DeadlineExceeded] if the wave may still
	// become ready.
	Err error

	deletes bool
	hint    string
}

// Error describes the cause and what was applied.
func (e *WaveError) Error() string { return e.buildDiagnostics().Error() }

// Unwrap returns the error as a [diag.List].
func (e *WaveError) Unwrap() error { return e.buildDiagnostics() }

// Is reports whether Err matches target.
func (e *WaveError) Is(target error) bool { return errors.Is(e.Err, target) }

// Describe lists the waves that were and were not applied.
func (e *WaveError) Describe() string {
	var rest []string
	if len(e.Remaining) > 0 {
		rest = append(rest, formatWaves(e.Remaining))
	}
	if e.deletes {
		rest = append(rest, "the deletions")
	}
	return fmt.Sprintf("applied: %s; not applied: %s", formatWaves(e.Applied), strings.Join(rest, " and "))
}

func formatWaves(waves []int) string {
	var numbers []string
	for _, n := range waves {
		numbers = append(numbers, strconv.Itoa(n))
	}
	switch len(waves) {
	case 0:
		return "no wave"
	case 1:
		return "wave " + numbers[0]
	}
	return "waves " + strings.Join(numbers, ", ")
}

func (e *WaveError) buildDiagnostics() diag.List {
	list := diag.From(e.Err)
	if waiting, ok := errors.AsType[*WaitError](e.Err); ok {
		list = diag.List{waiting.Diagnostic(fmt.Sprintf("wave %d is not ready", e.Wave))}
	} else if errors.Is(e.Err, context.Canceled) {
		list = diag.List{{Code: "INTERRUPTED", Message: "interrupted between waves"}}
	}
	d := diag.Diagnostic{Code: "WAVE", Message: e.Describe(), Hint: e.hint}
	if e.Partial {
		d.Code = "PARTIAL"
	}
	return append(slices.Clone(list), d)
}
