package worker_test

import (
	"context"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/worker"
)

// pidEvaluator returns the id of its process. The entry "slow" is a costly program, and "heavy"
// also leaves the process spent.
type pidEvaluator struct{}

var ballast []byte

func (pidEvaluator) Eval(_ context.Context, p lang.Program) (*lang.Result, error) {
	if p.Entry != "fast" && len(p.Explain) == 0 {
		time.Sleep(600 * time.Millisecond)
	}
	if p.Entry == "heavy" && ballast == nil {
		ballast = make([]byte, 300<<20)
	}
	return &lang.Result{Value: lang.Value{Kind: lang.Number, Text: strconv.Itoa(os.Getpid())}}, nil
}

func TestProcessOfACostlyProgramExplainsIt(t *testing.T) {
	testenv.RequireSuite(t, "slow")

	for _, c := range []struct {
		entry, between string
		isSame         bool
	}{
		{"slow", "", true},
		{"heavy", "", true},
		{"heavy", "fast", false},
	} {
		t.Run(c.entry+c.between, func(t *testing.T) {
			p := pool(t, worker.Options{Root: t.TempDir(), Still: true, Memory: 1 << 30})
			findProcess := func(program lang.Program) string {
				result, err := p.Evaluator("pid").Eval(t.Context(), program)
				if err != nil {
					t.Fatal(err)
				}
				return result.Value.Text
			}

			first := findProcess(lang.Program{Entry: c.entry})
			if c.between != "" && findProcess(lang.Program{Entry: c.between}) == first {
				t.Error("a spent process has evaluated another program")
			}
			p.Shrink()

			second := findProcess(lang.Program{Entry: c.entry, Explain: []string{".a"}})
			if (first == second) != c.isSame {
				t.Errorf("process %s evaluated the program and %s explained it; want the same: %t", first, second, c.isSame)
			}
		})
	}
}
