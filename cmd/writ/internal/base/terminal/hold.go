package terminal

import (
	"fmt"
	"slices"
	"sync"
)

// HoldSteps delays the steps with the given names until ReleaseSteps or DropSteps. Any other
// step releases them too.
func (ui *Printer) HoldSteps(names []string) {
	ui.held.mu.Lock()
	defer ui.held.mu.Unlock()
	ui.held.names = names
}

// ReleaseSteps prints the held steps, if there are any, and ends the hold.
func (ui *Printer) ReleaseSteps() { fmt.Fprint(ui.Err, ui.held.take()) }

// DropSteps discards the held steps, and ends the hold.
func (ui *Printer) DropSteps() { ui.held.take() }

// heldSteps collects the lines of steps that may not be worth printing.
type heldSteps struct {
	mu    sync.Mutex // guards the fields below
	names []string
	lines string
}

// add keeps a line if steps of that name are held.
func (h *heldSteps) add(name, line string) (isHeld bool) {
	h.mu.Lock()
	defer h.mu.Unlock()

	isHeld = slices.Contains(h.names, name)
	if isHeld {
		h.lines += line
	}
	return isHeld
}

// take ends the hold and returns its lines.
func (h *heldSteps) take() string {
	h.mu.Lock()
	defer h.mu.Unlock()

	lines := h.lines
	h.names = nil
	h.lines = ""
	return lines
}
