package worker

import (
	"bufio"

	"github.com/writ-dev/writ/lang/diag"
)

// sendProvisional sends the errors to report if this process ends before it answers. They
// replace any that were sent before. The final response reports a broken pipe.
func sendProvisional(out *bufio.Writer, found diag.List) {
	_ = writeResponse(out, response{Provisional: true, Diagnostics: found})
	_ = out.Flush()
}

// readFinalResponse keeps the errors of provisional responses until the final one arrives.
func (w *process) readFinalResponse() (*response, error) {
	for {
		a, err := readResponse(w.out)
		if err != nil {
			return nil, err
		}

		if !a.Provisional {
			w.provisional = nil
			return a, nil
		}
		w.provisional = a.Diagnostics
	}
}

// preferProvisional returns the errors that a process found before it ended, or else the
// reason why it ended.
func (w *process) preferProvisional(reason diag.Diagnostic) diag.List {
	if len(w.provisional) == 0 {
		return diag.List{reason}
	}

	first := &w.provisional[0]
	first.Notes = append(first.Notes, diag.Note{Pos: reason.Pos, Text: "go-jsonnet could not confirm this error: " + reason.Message})
	return w.provisional
}
