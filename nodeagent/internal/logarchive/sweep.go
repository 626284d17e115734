package logarchive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/nodeagent/internal/logs"
)

// encoders are pooled so that an idle agent does not hold their memory.
var encoders = sync.Pool{New: func() any {
	e, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20)) // the options are valid
	return e
}}

// Sweep archives retired files and ended pods, and returns how many files it took. The
// writer bounds a container's retired files, so a flood does not starve the others.
// Only one Sweep may run at a time.
func (a *Archive) Sweep(ctx context.Context) (taken int, err error) {
	a.load()
	a.mu.Lock()
	pods := maps.Clone(a.live)
	a.mu.Unlock()
	for uid, p := range pods {
		var podErr error
		for _, container := range listDirs(filepath.Join(a.o.Live.Dir(), uid)) {
			n, err := a.sweepContainer(ctx, uid, p, container)
			taken, podErr = taken+n, errors.Join(podErr, err)
		}
		if p.ended && podErr == nil {
			if podErr = a.o.Live.Remove(uid); podErr == nil {
				a.mu.Lock()
				delete(a.live, uid)
				a.mu.Unlock()
			}
		}
		err = errors.Join(err, podErr)
	}
	return taken, err
}

func (a *Archive) sweepContainer(ctx context.Context, uid string, p livePod, container string) (taken int, err error) {
	files, err := a.o.Live.OpenFiles(uid+"/"+container, p.ended)
	defer closeFiles(files)
	for _, f := range files {
		if err = errors.Join(err, ctx.Err()); ctx.Err() != nil {
			return taken, err
		}
		cause := a.compress(uid, p.owner, container, f)
		if p.ended && atomicfile.IsDiskFull(cause) {
			// Nothing else would free the space of a pod that is gone.
			a.recordLoss(p.owner, span{f.First, f.Last})
			cause = nil
		}
		if cause == nil {
			taken, cause = taken+1, os.Remove(f.Name())
		}
		if !errors.Is(cause, fs.ErrNotExist) { // the writer may have dropped it
			err = errors.Join(err, cause)
		}
	}
	for _, gap := range a.o.Live.ListGaps(uid + "/" + container) {
		s := segment{span: span{gap.From, gap.To}, container: container, path: filepath.Base(gap.Path), gap: true}
		err = errors.Join(err, a.add(uid, p.owner, s, func(path string) error { return os.Rename(gap.Path, path) }))
	}
	return taken, err
}

func closeFiles(files []*logs.File) {
	for _, f := range files {
		f.Close()
	}
}

func (a *Archive) compress(uid string, owner api.LogOwner, container string, f *logs.File) error {
	lines, err := f.ReadLines(nil)
	if err != nil {
		return err
	}
	encoder := encoders.Get().(*zstd.Encoder)
	packed := encoder.EncodeAll(lines, nil)
	encoders.Put(encoder)
	s := segment{span{f.First, f.Last}, container, fmt.Sprintf(segmentName, f.First.UnixNano(), f.Last.UnixNano()), int64(len(packed)), false}
	return a.add(uid, owner, s, func(path string) error { return atomicfile.WriteFile(path, packed, atomicfile.Options{Mode: 0o600}) })
}

// add has write create a segment, whose path is only a name so far, and indexes it.
func (a *Archive) add(uid string, owner api.LogOwner, s segment, write func(path string) error) error {
	a.writing.Lock()
	defer a.writing.Unlock()
	a.mu.Lock()
	p := a.archived[uid]
	if p == nil {
		p = &archivedPod{dir: filepath.Join(a.o.Dir, owner.NamespaceUID, getWorkload(owner), uid)}
		a.archived[uid] = p
	}
	isNew := len(p.segments) == 0 || !slices.Equal(p.owner.Chain, owner.Chain)
	p.owner = owner
	a.mu.Unlock()
	s.path = filepath.Join(p.dir, s.container, s.path)
	err := atomicfile.MkdirAll(filepath.Dir(s.path), atomicfile.Options{Mode: 0o700})
	if err == nil && isNew {
		err = writeJSON(filepath.Join(p.dir, ownerFile), owner, false)
	}
	if err == nil {
		err = write(s.path)
	}
	if err != nil {
		return fmt.Errorf("archive log: %w", err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	// It is there already if the agent was killed before it removed the source.
	if !slices.ContainsFunc(p.segments, func(old segment) bool { return old.path == s.path }) {
		p.segments, a.size = append(p.segments, s), a.size+s.cost()
	}
	return nil
}
