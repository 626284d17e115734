package pod

// markPreviousLogs makes each container's previous log that of its lastState. While it
// waits for a restart, that is its latest run.
func (w *Worker) markPreviousLogs() {
	for _, c := range w.machine.containers {
		if c.state == nil {
			continue
		}

		name := LogName(string(w.pod.UID), c.spec.Name)
		switch c.phase {
		case waiting:
			w.o.Logs.MarkPrevious(name, c.run-1)
		case starting: // c.run already counts the next run
			w.o.Logs.MarkPrevious(name, c.run-2)
		default:
			w.o.Logs.UnmarkPrevious(name)
		}
	}
}

func (w *Worker) unmarkPreviousLogs() {
	for _, c := range w.machine.containers {
		w.o.Logs.UnmarkPrevious(LogName(string(w.pod.UID), c.spec.Name))
	}
}
