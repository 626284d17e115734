package worker

import (
	"encoding/json"
	"slices"
	"time"
)

// A worker keeps the value of its last program, from which it can explain fields without
// evaluating again. So a pool sends a request for explanations to the process that has
// evaluated the program, and a Still pool delays the end of such a process.

// costlyEvaluation is the time from which a value is worth the memory of an idle process.
const costlyEvaluation = 500 * time.Millisecond

// identifyProgram returns a text that is equal for the requests about one program.
func (r request) identifyProgram() string {
	text, _ := json.Marshal(request{Entry: r.Entry, Inputs: r.Inputs, Offers: r.Offers, Settings: r.Settings}) // these fields always encode
	return string(text)
}

// takeRetaining returns an idle process that has the value of a program, or nil.
func (p *Pool) takeRetaining(program string) *process {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, w := range slices.Concat(p.running, p.retired) {
		if w.asked == 0 && w.retained == program {
			p.retired = slices.DeleteFunc(p.retired, func(other *process) bool { return other == w })
			w.asked++
			return w
		}
	}
	return nil
}

// endRetired frees the memory of the processes that wait only to explain their last program.
func (p *Pool) endRetired() {
	p.mu.Lock()
	retired := p.retired
	p.retired = nil
	p.mu.Unlock()

	endAll(retired)
}

// Shrink ends the idle processes, except for those that can explain a program whose evaluation
// was costly. The pool stays usable.
func (p *Pool) Shrink() {
	var idle []*process

	p.mu.Lock()
	p.running = slices.DeleteFunc(p.running, func(w *process) bool {
		isUseless := w.asked == 0 && w.retained == ""
		if isUseless {
			idle = append(idle, w)
		}
		return isUseless
	})
	p.mu.Unlock()

	endAll(idle)
}

func endAll(idle []*process) {
	for _, w := range idle {
		_ = w.in.Close() // all end at the same time
	}
	for _, w := range idle {
		w.end()
	}
}
