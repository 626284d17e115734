package logarchive

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/logs"
)

// maxDecodedBytes is more than a log file holds.
const maxDecodedBytes = 64 << 20

// input is a file to search: an open one of a pod, or else an archived one.
type input struct {
	span
	source api.LogSource
	file   *logs.File
	path   string
}

// search is the state of one Search.
type search struct {
	namespaceUID string
	pattern      api.LogPattern
	found        api.LogCollector
	inputs       []input
	// seen has the indexes of inputs, by POD-UID/CONTAINER and first time.
	seen map[string]map[int64]int
	// gaps has the lost lines by "container C of pod P", and workloads those of the selected pods.
	gaps      map[string]span
	workloads map[string]bool
}

// Search returns the newest matching lines of a namespace. If ctx ends first, it
// returns what it has found, with a note.
func (a *Archive) Search(ctx context.Context, namespaceUID string, q api.LogQuery) (api.LogResult, error) {
	pattern, err := q.CompilePattern()
	if err != nil {
		return api.LogResult{}, err
	}
	a.load()
	s := &search{
		namespaceUID: namespaceUID, pattern: pattern, found: api.LogCollector{Query: q},
		seen: map[string]map[int64]int{}, gaps: map[string]span{}, workloads: map[string]bool{q.Target(): true},
	}
	// Files move from pods to the archive, so they are listed in that order.
	defer closeFiles(s.listLive(a))
	s.listArchived(a)
	slices.SortFunc(s.inputs, func(a, b input) int { return b.Last.Compare(a.Last) })
	var next atomic.Int64
	var workers sync.WaitGroup
	for range min(max(2, runtime.GOMAXPROCS(0)/2), 4) {
		workers.Go(func() { s.work(ctx, &next) })
	}
	workers.Wait()
	s.noteLosses(a)
	s.found.Merge(api.LogResult{Containers: len(s.seen)})
	return s.found.Result(), nil
}

func (s *search) selectsPod(owner api.LogOwner) bool {
	return owner.NamespaceUID == s.namespaceUID && slices.Contains(owner.Chain, s.found.Query.Target())
}

// selectContainer reports whether the query covers a container of a selected pod, and counts it.
func (s *search) selectContainer(uid string, owner api.LogOwner, container string) bool {
	q := s.found.Query
	if q.Container != container && (q.Container != "" || !q.InitContainers && slices.Contains(owner.InitContainers, container)) {
		return false
	}
	if s.workloads[getWorkload(owner)] = true; s.seen[uid+"/"+container] == nil {
		s.seen[uid+"/"+container] = map[int64]int{}
	}
	return true
}

// addInput replaces an earlier view of the same file, which may have grown since. Keeping
// that one would leave out lines between it and the next file.
func (s *search) addInput(uid string, in input) {
	seen := s.seen[uid+"/"+in.source.Container]
	if i, ok := seen[in.First.UnixNano()]; ok {
		s.inputs[i] = in
	} else {
		seen[in.First.UnixNano()], s.inputs = len(s.inputs), append(s.inputs, in)
	}
}

func (s *search) addGap(source api.LogSource, gap span) {
	if name := source.Pod + "/" + source.Container; !gap.Last.Before(s.found.Query.Since) {
		s.gaps[name] = s.gaps[name].join(gap)
	}
}

func newSource(owner api.LogOwner, container string) api.LogSource {
	return api.LogSource{Pod: strings.TrimPrefix(owner.Chain[0], "Pod/"), Container: container}
}

// listLive returns the files that it opened.
func (s *search) listLive(a *Archive) (opened []*logs.File) {
	a.mu.Lock()
	pods := maps.Clone(a.live)
	a.mu.Unlock()
	for uid, p := range pods {
		if !s.selectsPod(p.owner) {
			continue
		}
		for _, container := range listDirs(filepath.Join(a.o.Live.Dir(), uid)) {
			if !s.selectContainer(uid, p.owner, container) {
				continue
			}
			source := newSource(p.owner, container)
			files, err := a.o.Live.OpenFiles(uid+"/"+container, true)
			if opened = append(opened, files...); err != nil {
				s.found.Note(api.NoteMissingLogs(time.Time{}, "read log of %s/%s: %v", source.Pod, container, err))
			}
			for _, f := range files {
				s.addInput(uid, input{span: span{f.First, f.Last}, source: source, file: f})
			}
			for _, gap := range a.o.Live.ListGaps(uid + "/" + container) {
				s.addGap(source, span{gap.From, gap.To})
			}
		}
	}
	return opened
}

func (s *search) listArchived(a *Archive) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for uid, p := range a.archived {
		if !s.selectsPod(p.owner) {
			continue
		}
		for _, seg := range p.segments {
			switch source := newSource(p.owner, seg.container); {
			case !s.selectContainer(uid, p.owner, seg.container):
			case seg.gap:
				s.addGap(source, seg.span)
			default:
				s.addInput(uid, input{span: seg.span, source: source, path: seg.path})
			}
		}
	}
}

// noteLosses comes last, to include what was trimmed during the search.
func (s *search) noteLosses(a *Archive) {
	note := func(name string, lost span, cause string) {
		s.found.Note(api.NoteMissingLogs(lost.Last, "lines of %s from %s to %s were dropped: %s", name, formatTime(lost.First), formatTime(lost.Last), cause))
	}
	for name, gap := range s.gaps {
		note(name, gap, "the disk was full, or they came faster than the agent could archive them")
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for workload := range s.workloads {
		if lost, ok := a.trimmed[s.namespaceUID][workload]; ok {
			note(workload, lost, "the log archive or the disk was full; use a later --since, or raise the agent's --log-max-size")
		}
	}
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// work searches inputs, newest first, and skips those that the result has no use for.
func (s *search) work(ctx context.Context, next *atomic.Int64) {
	decoder, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxDecodedBytes)) // the options are valid
	defer decoder.Close()
	var lines []byte
	for i := next.Add(1) - 1; i < int64(len(s.inputs)); i = next.Add(1) - 1 {
		in := s.inputs[i]
		if !s.found.Wants(in.source, in.Last) {
			continue
		}
		var packed []byte
		var err error
		if in.file != nil {
			lines, err = in.file.ReadLines(lines)
		} else if packed, err = os.ReadFile(in.path); err == nil {
			lines, err = decoder.DecodeAll(packed, lines[:0])
		}
		switch {
		case errors.Is(err, fs.ErrNotExist) && time.Since(in.Last) > api.LogRetention: // expired meanwhile
		case err != nil:
			s.found.Note(api.NoteMissingLogs(in.Last, "lines of %s/%s from %s to %s cannot be read: %v", in.source.Pod, in.source.Container, formatTime(in.First), formatTime(in.Last), err))
		case !s.scan(ctx, in.source, lines):
			s.found.Note(api.NoteMissingLogs(in.Last, "the search ran out of time, so lines up to %s may be missing; use a later --since, or a literal --grep", formatTime(in.Last)))
			return
		}
	}
}

// scan collects the matching lines of one file. It returns false if ctx ended first.
func (s *search) scan(ctx context.Context, source api.LogSource, data []byte) bool {
	var matches [][]byte
	for len(data) > 0 && ctx.Err() == nil {
		at := bytes.Index(data, s.pattern.Literal)
		if at < 0 {
			break
		}
		var raw []byte
		raw, data, _ = bytes.Cut(data[bytes.LastIndexByte(data[:at], '\n')+1:], []byte{'\n'})
		if s.found.Query.Grep == "" {
			matches = append(matches, raw)
		} else if _, text, ok := logs.ParseLine(raw); ok && s.pattern.Match(text) {
			matches = append(matches, raw)
		}
	}
	if tail := s.found.Query.Tail; tail > 0 {
		matches = matches[max(0, len(matches)-tail):]
	}
	for _, raw := range matches {
		if at, text, ok := logs.ParseLine(raw); ok {
			s.found.Add(api.LogLine{LogSource: source, Time: at, Text: bytes.Clone(text)})
		}
	}
	return ctx.Err() == nil
}
