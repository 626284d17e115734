package systemtest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"
)

// trafficCall is the report of one chain of calls, as trafficpod prints it.
type trafficCall struct {
	Namespace string `json:"namespace"`
	// From is the ID of the app that started the chain, "0" for the hook, or clientCaller.
	From  string    `json:"from"`
	Start time.Time `json:"start"`
	// Row is the number of the row that the client asked for.
	Row int64 `json:"row"`
	// Instance is the ID of the instance that has stored the row.
	Instance int    `json:"instance"`
	Error    string `json:"error"`
}

const clientCaller = "client"

func (c trafficCall) String() string {
	return fmt.Sprintf("%s from %s: %s", formatClock(c.Start), c.From, c.Error)
}

func formatClock(t time.Time) string { return t.UTC().Format("15:04:05.000") }

// reportReader collects the reports in the log files of a node. It keeps each file open, so
// that a report outlives its pod, and needs none of the connections that the test examines.
type reportReader struct {
	// patterns match the log files.
	patterns []string

	// mu guards the fields below.
	mu   sync.Mutex
	logs map[string]*followedLog
	// calls holds the reports that takeCalls has not returned yet, by namespace.
	calls map[string][]trafficCall
	err   error
}

type followedLog struct {
	file *os.File
	// partialLine is the text after the last line end.
	partialLine []byte
}

// startReportReader follows the files that match the patterns until the test ends.
func startReportReader(t *testing.T, patterns ...string) *reportReader {
	r := &reportReader{patterns: patterns, logs: map[string]*followedLog{}, calls: map[string][]trafficCall{}}

	var reader sync.WaitGroup
	reader.Go(func() {
		for t.Context().Err() == nil {
			r.readLogs()
			time.Sleep(250 * time.Millisecond)
		}
	})

	t.Cleanup(func() {
		reader.Wait()
		for _, log := range r.logs {
			log.file.Close()
		}
		if r.err != nil {
			t.Errorf("read the reports of the pods: %v", r.err)
		}
	})
	return r
}

// takeCalls returns the reports of a namespace that are new since its last call.
func (r *reportReader) takeCalls(namespace string) []trafficCall {
	r.readLogs()

	r.mu.Lock()
	defer r.mu.Unlock()
	calls := r.calls[namespace]
	delete(r.calls, namespace)
	return calls
}

func (r *reportReader) readLogs() {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.openNewLogs()
	for path, log := range r.logs {
		isDeleted := log.isDeleted()
		r.err = errors.Join(r.err, r.readLog(log))
		if isDeleted {
			log.file.Close()
			delete(r.logs, path)
		}
	}
}

func (r *reportReader) openNewLogs() {
	for _, pattern := range r.patterns {
		paths, _ := filepath.Glob(pattern) // the patterns are valid
		for _, path := range paths {
			if r.logs[path] != nil {
				continue
			}

			file, err := os.Open(path)
			if err == nil {
				r.logs[path] = &followedLog{file: file}
			} else if !errors.Is(err, os.ErrNotExist) {
				r.err = errors.Join(r.err, err)
			}
		}
	}
}

func (l *followedLog) isDeleted() bool {
	info, err := l.file.Stat()
	return err == nil && info.Sys().(*syscall.Stat_t).Nlink == 0
}

func (r *reportReader) readLog(log *followedLog) error {
	added, err := io.ReadAll(log.file)
	if err != nil {
		return err
	}

	text := append(log.partialLine, added...)
	end := bytes.LastIndexByte(text, '\n') + 1
	log.partialLine = text[end:]

	for line := range bytes.Lines(text[:end]) {
		_, report, isReport := bytes.Cut(line, []byte("traffic-report "))
		if !isReport {
			continue
		}

		var call trafficCall
		if err := json.Unmarshal(report, &call); err != nil {
			return fmt.Errorf("decode %q: %w", line, err)
		}
		r.calls[call.Namespace] = append(r.calls[call.Namespace], call)
	}
	return nil
}
