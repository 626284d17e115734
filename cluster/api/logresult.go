package api

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"
)

// LogSource identifies the container that wrote a log line.
type LogSource struct {
	// Namespace is the namespace of the pod. Nodes leave it empty.
	Namespace string `json:"-"`
	// Pod is the name of the pod.
	Pod string `json:"pod"`
	// Container is the name of the container.
	Container string `json:"container"`
}

// LogLine is one line of a container's output.
type LogLine struct {
	LogSource
	// Time is the timestamp of the line.
	Time time.Time `json:"time"`
	// Text is the line without its line ending. It is untrusted, and need not be
	// UTF-8.
	Text []byte `json:"text"`
}

// LogNote describes logs that a search did not cover.
type LogNote struct {
	// Message is the human-readable description.
	Message string `json:"message"`
	// Incomplete means that matching lines may be missing. Otherwise the note
	// states a limit of the cluster.
	Incomplete bool `json:"incomplete,omitempty"`
	// Until, unless zero, is the time of the last line that the note concerns.
	Until time.Time `json:"until,omitzero"`
}

// NoteMissingLogs returns a note with Incomplete set and a message formatted as by
// [fmt.Sprintf].
func NoteMissingLogs(until time.Time, format string, args ...any) LogNote {
	return LogNote{Message: fmt.Sprintf(format, args...), Incomplete: true, Until: until}
}

// LogResult is the result of a search.
type LogResult struct {
	// Lines are sorted by time, oldest first.
	Lines []LogLine `json:"-"`
	// Notes describe the logs that the search did not cover.
	Notes []LogNote `json:"notes,omitempty"`
	// Containers is the number of containers that were searched.
	Containers int `json:"containers"`
}

// IsComplete reports whether none of the notes has Incomplete set.
func (r LogResult) IsComplete() bool {
	return !slices.ContainsFunc(r.Notes, func(n LogNote) bool { return n.Incomplete })
}

// logHeader is the first JSON value of an encoded result. The lines follow, one value each.
type logHeader struct {
	LogResult
	Count int `json:"lines"`
}

// Encode writes r in the form that [LogCollector.Decode] reads.
func (r LogResult) Encode(w io.Writer) error {
	buffer := bufio.NewWriterSize(w, 64<<10)
	out := json.NewEncoder(buffer)
	err := out.Encode(logHeader{r, len(r.Lines)})
	for i := 0; i < len(r.Lines) && err == nil; i++ {
		err = out.Encode(&r.Lines[i])
	}
	return cmp.Or(err, buffer.Flush())
}

// LogCollector merges log lines in order of time. It keeps the newest lines, within
// the query's Tail, [MaxLogLines] and [MaxLogBytes]. The zero value is ready to use,
// and it is safe for concurrent use.
type LogCollector struct {
	// Query is the search. Set it before calling any method.
	Query LogQuery

	mu          sync.Mutex
	result      LogResult
	bytes, kept int
	// Lines before cutoff, or before their source's, cannot be in the result any more.
	cutoff    time.Time
	cutoffs   map[LogSource]time.Time
	truncated bool
}

// Wants reports whether a line of that source and time could be in the result.
func (c *LogCollector) Wants(source LogSource, at time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.wants(source, at)
}

func (c *LogCollector) wants(source LogSource, at time.Time) bool {
	return !at.Before(c.Query.Since) && !at.Before(c.cutoff) && !at.Before(c.cutoffs[source])
}

// Add adds a line. Lines with the same source and time keep their order.
func (c *LogCollector) Add(line LogLine) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.wants(line.LogSource, line.Time) {
		return
	}
	c.result.Lines, c.bytes = append(c.result.Lines, line), c.bytes+len(line.Text)
	if len(c.result.Lines) > 2*c.kept || c.bytes > 2*MaxLogBytes {
		c.compact()
	}
}

// Merge adds the lines, notes and containers of r.
func (c *LogCollector) Merge(r LogResult) {
	for _, line := range r.Lines {
		c.Add(line)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.result.Notes = append(c.result.Notes, r.Notes...)
	c.result.Containers += r.Containers
}

// Note adds a note.
func (c *LogCollector) Note(n LogNote) { c.Merge(LogResult{Notes: []LogNote{n}}) }

// Decode reads a result that [LogResult.Encode] wrote and merges it. It prepends
// prefix to the message of each note.
func (c *LogCollector) Decode(r io.Reader, prefix string) error {
	in := json.NewDecoder(io.LimitReader(r, 4*MaxLogBytes))
	var header logHeader
	if err := in.Decode(&header); err != nil {
		return fmt.Errorf("read log search result: %w", err)
	}
	for i := range header.Notes {
		header.Notes[i].Message = prefix + header.Notes[i].Message
	}
	c.Merge(header.LogResult)
	for range header.Count {
		line := LogLine{Namespace: c.Query.Namespace}
		if err := in.Decode(&line); err != nil {
			return fmt.Errorf("read log search result: %w", err)
		}
		c.Add(line)
	}
	return nil
}

// compact sorts the lines and drops those beyond the limits.
func (c *LogCollector) compact() {
	lines := c.result.Lines
	slices.SortStableFunc(lines, func(a, b LogLine) int {
		if order := a.Time.Compare(b.Time); order != 0 {
			return order
		}
		return cmp.Or(cmp.Compare(a.Pod, b.Pod), cmp.Compare(a.Container, b.Container))
	})
	q, counts := c.Query, map[LogSource]int{}
	c.cutoffs, c.kept, c.bytes = map[LogSource]time.Time{}, 0, 0
	for _, line := range slices.Backward(lines) {
		if q.PerContainer && q.Tail > 0 {
			if counts[line.LogSource]++; counts[line.LogSource] > q.Tail {
				continue
			} else if counts[line.LogSource] == q.Tail {
				c.cutoffs[line.LogSource] = line.Time
			}
		}
		if c.kept == MaxLogLines || c.bytes+len(line.Text) > MaxLogBytes {
			c.cutoff, c.truncated = line.Time, true
			break
		}
		c.kept, c.bytes = c.kept+1, c.bytes+len(line.Text)
		lines[len(lines)-c.kept] = line
		if !q.PerContainer && c.kept == q.Tail {
			c.cutoff, c.truncated = line.Time, false
			break
		}
	}
	c.result.Lines = slices.Delete(lines, 0, len(lines)-c.kept)
}

// Result returns the collected lines and notes. It omits notes that concern only lines
// older than the requested ones.
func (c *LogCollector) Result() LogResult {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.compact()
	r := c.result
	r.Notes = slices.DeleteFunc(slices.Clone(r.Notes), func(n LogNote) bool { return !n.Until.IsZero() && !c.wants(LogSource{}, n.Until) })
	if c.truncated {
		r.Notes = append(r.Notes, NoteMissingLogs(c.cutoff, "lines up to %s are left out: a search returns at most %d lines and %d MiB; narrow it with --since, --grep or --tail",
			c.cutoff.UTC().Format(time.RFC3339), MaxLogLines, MaxLogBytes>>20))
	}
	slices.SortFunc(r.Notes, func(a, b LogNote) int { return cmp.Compare(a.Message, b.Message) })
	r.Notes = slices.CompactFunc(r.Notes, func(a, b LogNote) bool { return a.Message == b.Message })
	return r
}
