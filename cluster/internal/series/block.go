package series

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunks"
	"github.com/prometheus/prometheus/tsdb/index"

	"github.com/writ-dev/writ/internal/atomicfile"
)

const (
	unfinishedSuffix = ".tmp"
	// segmentBytes is allocated at once for a file of chunks.
	segmentBytes = 16 << 20
)

var errNoBlock = errors.New("the directory is not named as a block")

// block is a directory of immutable files, which are mapped into memory.
type block struct {
	dir         string
	first, last int64
	index       *index.Reader
	chunks      *chunks.Reader
	readers     sync.WaitGroup
}

func openBlock(dir string) (*block, error) {
	b := &block{dir: dir}
	_, err := fmt.Sscanf(filepath.Base(dir), "%d-%d", &b.first, &b.last)
	if err != nil {
		return nil, errNoBlock
	}
	if b.index, err = index.NewFileReader(filepath.Join(dir, "index"), index.DecodePostingsRaw); err != nil {
		return nil, err
	}
	if b.chunks, err = chunks.NewDirReader(filepath.Join(dir, "chunks"), nil); err != nil {
		return nil, errors.Join(err, b.index.Close())
	}
	return b, nil
}

// writeBlock returns nil if the block exists, which it does after a crash between
// writing it and removing the journal.
func writeBlock(parent string, h *head) (*block, error) {
	dir := filepath.Join(parent, fmt.Sprintf("%d-%d", h.first, h.last))
	if _, err := os.Stat(dir); err == nil {
		return nil, nil
	}
	unfinished := dir + unfinishedSuffix
	err := writeFiles(unfinished, h)
	if err == nil {
		err = atomicfile.RenameTree(unfinished, dir)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("write %s: %w", dir, err), os.RemoveAll(unfinished))
	}
	return openBlock(dir)
}

func writeFiles(dir string, h *head) (err error) {
	data, err := chunks.NewWriter(filepath.Join(dir, "chunks"), chunks.WithSegmentSize(segmentBytes))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, data.Close()) }()
	names, err := index.NewWriter(context.Background(), filepath.Join(dir, "index"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, names.Close()) }()
	for symbols := h.postings.Symbols(); symbols.Next(); {
		if err := names.AddSymbol(symbols.At()); err != nil {
			return err
		}
	}
	sorted := slices.SortedFunc(slices.Values(h.series), func(a, b *headSeries) int { return labels.Compare(a.labels, b.labels) })
	for i, s := range sorted {
		if s.chunk.NumSamples() == 0 { // the journal ended before them
			continue
		}
		chunk := []chunks.Meta{{Chunk: s.chunk, MinTime: s.first, MaxTime: s.last}}
		if err := data.WriteChunks(chunk...); err != nil {
			return err
		}
		if err := names.AddSeries(storage.SeriesRef(i), s.labels, chunk...); err != nil {
			return err
		}
	}
	return nil
}

func (b *block) selectSeries(ctx context.Context, q *selection) (found []storage.Series, _ error) {
	refs, err := q.listCandidates(func(name string, values ...string) (index.Postings, error) {
		return b.index.Postings(ctx, name, values...)
	})
	if err != nil {
		return nil, err
	}
	var builder labels.ScratchBuilder
	var metas []chunks.Meta
	for refs.Next() {
		if err := errors.Join(ctx.Err(), b.index.Series(refs.At(), &builder, &metas)); err != nil {
			return nil, err
		}
		if l := builder.Labels(); len(metas) == 1 && q.overlaps(metas[0].MinTime, metas[0].MaxTime) && q.matches(l) {
			chunk, _, err := b.chunks.ChunkOrIterable(metas[0])
			if err == nil {
				found, err = q.add(found, l, chunk)
			}
			if err != nil {
				return nil, err
			}
		}
	}
	return found, refs.Err()
}

func (b *block) size() int64 { return b.index.Size() + b.chunks.Size() }

// close waits for the block's readers.
func (b *block) close() error {
	b.readers.Wait()
	return errors.Join(b.index.Close(), b.chunks.Close())
}
