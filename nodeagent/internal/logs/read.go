package logs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// ReadOptions select what of a log is read.
type ReadOptions struct {
	// Previous reads the run before the latest, or the latest if it was given to
	// MarkPrevious.
	Previous bool
	// Follow waits for more until the run has ended.
	Follow bool
	// Tail, where not negative, skips all but that many last lines.
	Tail int64
	// Since, where not zero, skips older lines.
	Since time.Time
	// Timestamps puts its time before each line.
	Timestamps bool
	// Limit, where positive, ends the output after so many bytes.
	Limit int64
}

// Starter is an optional interface of the writer of [Store.Read].
type Starter interface {
	// Start is called before any line, once the log is open. isIncomplete says that
	// requested lines may be missing, because of a rotation or a full disk.
	Start(isIncomplete bool)
}

// errLimit ends a read that has reached its limit.
var errLimit = errors.New("limit reached")

// Read writes a container's log to w. With Follow it returns when the run has
// ended or ctx is done.
func (s *Store) Read(ctx context.Context, container string, o ReadOptions, w io.Writer) error {
	runs := s.runs(container)
	if o.Previous && !s.isLatestMarked(container, runs) {
		if len(runs) < 2 {
			return fmt.Errorf("read previous log of %s: %w", container, ErrNotFound)
		}
		slices.Sort(runs)
		runs = runs[:len(runs)-1]
	}
	if len(runs) == 0 {
		return fmt.Errorf("read log of %s: %w", container, ErrNotFound)
	}
	r := &reader{o: o, w: w, files: paths(filepath.Join(s.dir, container), slices.Max(runs))}
	if o.Limit > 0 {
		r.left = o.Limit
	} else {
		r.left = -1
	}
	err := r.run(ctx, s)
	if errors.Is(err, errLimit) {
		return nil
	}
	return err
}

// MarkPrevious says that a run has ended and its container waits for the next.
func (s *Store) MarkPrevious(container string, run int) { s.previous.Store(container, run) }

// UnmarkPrevious undoes MarkPrevious.
func (s *Store) UnmarkPrevious(container string) { s.previous.Delete(container) }

func (s *Store) isLatestMarked(container string, runs []int) bool {
	marked, ok := s.previous.Load(container)
	return ok && len(runs) > 0 && marked == slices.Max(runs)
}

// reader reads one log once.
type reader struct {
	o     ReadOptions
	w     io.Writer
	files [2]string
	left  int64
	skip  int64
}

func (r *reader) run(ctx context.Context, s *Store) error {
	log := s.live(r.files[1])
	older, newer, err := r.open()
	if err != nil {
		return err
	}
	defer func() { older.close(); newer.close() }()
	if err := r.setSkip(older, newer); err != nil {
		return err
	}
	if starter, ok := r.w.(Starter); ok {
		starter.Start(r.isIncomplete())
	}
	if err := r.copy(older); err != nil {
		return err
	}
	for {
		// Take the state first: what is written afterwards closes changed.
		var changed <-chan struct{}
		ended := true
		if log != nil {
			changed, ended = log.state()
		}
		rotated := !newer.isAt(r.files[1])
		if err := r.copy(newer); err != nil {
			return err
		}
		if rotated {
			if older, newer, err = r.reopen(older, newer); err != nil {
				return err
			}
			continue
		}
		if ended || !r.o.Follow {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		}
	}
}

func (r *reader) isIncomplete() bool {
	mark, err := os.Stat(r.files[1] + incompleteSuffix)
	return err == nil && r.skip == 0 && !mark.ModTime().Before(r.o.Since)
}

// open opens both halves as they are at one moment. Either may be nil.
func (r *reader) open() (older, newer *source, err error) {
	for {
		older, olderErr := openSource(r.files[0])
		newer, newerErr := openSource(r.files[1])
		err := errors.Join(olderErr, newerErr)
		if err == nil && older.isAt(r.files[0]) {
			return older, newer, nil
		}
		older.close()
		newer.close()
		if err != nil {
			return nil, nil, fmt.Errorf("read log: %w", err)
		}
	}
}

// reopen replaces two halves that have been read, after a rotation. It copies
// the older half if the reader has missed it.
func (r *reader) reopen(readOlder, readNewer *source) (older, newer *source, err error) {
	defer readOlder.close()
	defer readNewer.close()
	if older, newer, err = r.open(); err == nil && older != nil && !readOlder.isFile(older.info) && !readNewer.isFile(older.info) {
		err = r.copy(older)
	}
	return older, newer, err
}

// setSkip finds how many lines lie before the tail, and rewinds.
func (r *reader) setSkip(sources ...*source) error {
	if r.o.Tail < 0 {
		return nil
	}
	var all int64
	unfinished := false
	for _, s := range sources {
		for {
			l, ok := s.next()
			if !ok {
				break
			}
			if unfinished = l.partial; !unfinished {
				all++
			}
		}
		if err := s.rewind(); err != nil {
			return fmt.Errorf("read log: %w", err)
		}
	}
	if unfinished {
		all++
	}
	r.skip = max(0, all-r.o.Tail)
	return nil
}

// copy writes the lines from s's position to its end, as seen now.
func (r *reader) copy(s *source) error {
	for {
		l, ok := s.next()
		if !ok {
			return nil
		}
		if r.skip > 0 {
			if !l.partial {
				r.skip--
			}
			continue
		}
		if !r.o.Since.IsZero() && l.at.Before(r.o.Since) {
			continue
		}
		if err := r.write(l); err != nil {
			return err
		}
	}
}

func (r *reader) write(l logLine) error {
	var out []byte
	if r.o.Timestamps {
		out = append(out, l.stamp...)
		out = append(out, ' ')
	}
	out = append(out, l.text...)
	if !l.partial {
		out = append(out, '\n')
	}
	if r.left >= 0 && int64(len(out)) > r.left {
		out = out[:r.left]
	}
	if r.left >= 0 {
		r.left -= int64(len(out))
	}
	if _, err := r.w.Write(out); err != nil {
		return err
	}
	if r.left == 0 {
		return errLimit
	}
	return nil
}
