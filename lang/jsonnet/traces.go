package jsonnet

import (
	"regexp"
	"strconv"
	"strings"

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
	if m := traceLine.FindSubmatch(line); m != nil {
		n, _ := strconv.Atoi(string(m[2]))
		t.add(lang.Trace{Pos: diag.Position{File: string(m[1]), Line: n}, Text: string(m[3])})
	}
	return len(line), nil
}

func (t *traces) add(trace lang.Trace) {
	if t.left < 0 {
		return
	}
	size := len(trace.Text)
	if size >= t.left {
		trace.Text = strings.ToValidUTF8(trace.Text[:t.left], "") + " … further traces are omitted"
	}
	t.left -= size + 1
	t.all = append(t.all, trace)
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
