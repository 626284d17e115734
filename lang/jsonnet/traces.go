package jsonnet

import (
	"io"
	"regexp"
	"strconv"
	"strings"

	"github.com/google/go-jsonnet/ast"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// traces collects what std.trace prints: each Write is one trace.
type traces struct {
	all  []lang.Trace
	left int // bytes; less than 0 when nothing more is taken
}

var traceLine = regexp.MustCompile(`(?s)^TRACE: (.*?):(\d+) (.*)\n$`)

func (t *traces) Write(line []byte) (int, error) {
	m := traceLine.FindSubmatch(line)
	if m == nil || t.left < 0 {
		return len(line), nil
	}
	text := string(m[3])
	if len(text) >= t.left {
		text = strings.ToValidUTF8(text[:t.left], "") + " … further traces are omitted"
	}
	t.left -= len(m[3]) + 1
	n, _ := strconv.Atoi(string(m[2]))
	t.all = append(t.all, lang.Trace{Pos: diag.Position{File: string(m[1]), Line: n}, Text: text})
	return len(line), nil
}

// run evaluates a part of the program for its value. Other evaluations, such as for
// where an error comes from, repeat it and trace nothing.
func (e *evaluation) run(node ast.Node) (string, error) {
	e.vm.SetTraceOut(&e.traced)
	defer e.vm.SetTraceOut(io.Discard)
	out, err := e.vm.Evaluate(node)
	return out, e.literal(err)
}

// tellTraces passes on what was traced.
func (e *evaluation) tellTraces() {
	all := e.traced.all
	if len(all) == 0 || e.kept.importer.changed { // then it is evaluated again
		return
	}
	// The next program that uses the same files is to trace the same.
	e.kept.forget()
	if e.program.Trace == nil {
		return
	}
	told := map[lang.Trace]bool{}
	for _, t := range all {
		// When a test fails, all are evaluated again, one by one.
		if e.program.Tests && told[t] {
			continue
		}
		told[t] = true
		move(&t.Pos)
		e.program.Trace(t)
	}
}
