package logs

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// retiredSuffix ends a file that readers of a run no longer see. It is named by
	// its first time, and waits for an archiver to take it.
	retiredSuffix = ".retired"
	// gapSuffix ends an empty file that records lost lines, from the time in its
	// name to its modification time. It needs no space, so it works on a full disk.
	gapSuffix = ".lost"
	// A container keeps at most this many retired files, with the bytes of this many full ones.
	maxRetiredFiles, maxRetiredFullFiles = 64, 4
)

// File is an open log file. Rotation does not affect it.
type File struct {
	*os.File
	// First and Last are the times of its lines. First identifies it among those
	// of its container, whatever its name is.
	First, Last time.Time
	Size        int64
}

// openFile returns nil if the file is absent or empty.
func openFile(path string) (*File, error) {
	s, err := openSource(path)
	if s == nil || s.info.Size() == 0 {
		s.close()
		return nil, err
	}
	// The modification time stands in for a damaged file's times.
	f := &File{File: s.file, First: s.info.ModTime(), Last: s.info.ModTime(), Size: s.info.Size()}
	if l, ok := s.next(); ok {
		f.First = l.at
	}
	end := make([]byte, min(f.Size, 3*maxLine))
	if _, err := f.ReadAt(end, f.Size-int64(len(end))); err == nil {
		end = end[:max(0, bytes.LastIndexByte(end, '\n'))]
		if l, ok := parseLine(end[bytes.LastIndexByte(end, '\n')+1:]); ok {
			f.Last = l.at
		}
	}
	return f, nil
}

// maxJoinedLine is where ReadLines leaves a line cut.
const maxJoinedLine = 256 << 10

// ReadLines returns the file's complete lines, with those that were cut joined again.
// It may use the memory of buffer.
func (f *File) ReadLines(buffer []byte) ([]byte, error) {
	data := slices.Grow(buffer[:0], int(f.Size))[:f.Size]
	n, err := f.ReadAt(data, 0)
	if err != nil && err != io.EOF {
		return nil, err
	}
	data = data[:bytes.LastIndexByte(data[:n], '\n')+1]
	if !bytes.Contains(data, []byte(" P ")) {
		return data, nil
	}
	out := bytes.NewBuffer(make([]byte, 0, len(data)))
	var cut [2]logLine // by stream
	names := [2]string{"stdout", "stderr"}
	for raw := range bytes.Lines(data) {
		l, ok := parseLine(raw)
		if !ok {
			continue
		}
		i := max(0, slices.Index(names[:], string(l.stream)))
		cut[i].at, cut[i].text = l.at, append(cut[i].text, l.text...)
		if !l.partial || len(cut[i].text) >= maxJoinedLine {
			line(out, l.at, names[i], 'F', cut[i].text)
			cut[i].text = cut[i].text[:0]
		}
	}
	for i, l := range cut {
		if len(l.text) > 0 {
			line(out, l.at, names[i], 'F', l.text)
		}
	}
	return out.Bytes(), nil
}

// ParseLine returns the time and the text of a line of ReadLines.
func ParseLine(raw []byte) (at time.Time, text []byte, ok bool) {
	l, ok := parseLine(raw)
	return l.at, l.text, ok
}

// OpenFiles opens the retired files of a container, and with current those of its runs
// too. The caller closes them, also after an error. Files are opened in the order in
// which rotation renames them, so none is missed, but one may be there twice,
// and longer the second time.
func (s *Store) OpenFiles(container string, current bool) (files []*File, err error) {
	dir := filepath.Join(s.dir, container)
	open := func(path string) {
		f, openErr := openFile(path)
		if err = errors.Join(err, openErr); f != nil {
			files = append(files, f)
		}
	}
	if current {
		for _, run := range s.runs(container) {
			open(paths(dir, run)[1])
			open(paths(dir, run)[0])
		}
	}
	for _, path := range listBySuffix(dir, retiredSuffix) {
		open(path)
	}
	return files, err
}

// listBySuffix returns paths sorted by name.
func listBySuffix(dir, suffix string) (paths []string) {
	entries, _ := os.ReadDir(dir) // absent before the first run and after the last
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), suffix) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths
}

// retire takes a file from its run, and drops the oldest retired files beyond the limits.
func (s *Store) retire(path string) error {
	f, err := openFile(path)
	if f == nil {
		return errors.Join(err, removeIfExists(path))
	}
	f.Close()
	dir := filepath.Dir(path)
	if os.Rename(path, filepath.Join(dir, strconv.FormatInt(f.First.UnixNano(), 10)+retiredSuffix)) != nil {
		return dropFile(path)
	}
	var size int64
	retired := listBySuffix(dir, retiredSuffix)
	for i, path := range slices.Backward(retired) {
		if info, statErr := os.Stat(path); statErr == nil {
			size += info.Size()
		}
		if size > maxRetiredFullFiles*s.max || len(retired)-i > maxRetiredFiles {
			err = errors.Join(err, dropFile(path))
		}
	}
	return err
}

// dropFile replaces a file with a gap.
func dropFile(path string) error {
	if f, _ := openFile(path); f != nil {
		f.Close()
		recordGap(filepath.Dir(path), f.First, f.Last)
	}
	return removeIfExists(path)
}

func removeIfExists(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Gap is a time in which lines of a container were lost.
type Gap struct {
	From, To time.Time
	// Path is the file that records it.
	Path string
}

// ListGaps returns the gaps that a container's writer has recorded.
func (s *Store) ListGaps(container string) []Gap { return ReadGaps(filepath.Join(s.dir, container)) }

// ReadGaps returns the gaps whose files are in dir.
func ReadGaps(dir string) (gaps []Gap) {
	for _, path := range listBySuffix(dir, gapSuffix) {
		from, nameErr := strconv.ParseInt(strings.TrimSuffix(filepath.Base(path), gapSuffix), 10, 64)
		if info, err := os.Stat(path); err == nil && nameErr == nil {
			gaps = append(gaps, Gap{time.Unix(0, from), info.ModTime(), path})
		}
	}
	return gaps
}

// recordGap extends the container's gap or begins one, and reports whether it could.
func recordGap(dir string, from, to time.Time) bool {
	path := filepath.Join(dir, strconv.FormatInt(from.UnixNano(), 10)+gapSuffix)
	for _, gap := range ReadGaps(dir) {
		if gap.To.After(to) {
			to = gap.To
		}
		if gap.From.Before(from) && os.Chtimes(gap.Path, to, to) == nil || !gap.From.Before(from) && os.Rename(gap.Path, path) == nil && os.Chtimes(path, to, to) == nil {
			return true
		}
	}
	return os.WriteFile(path, nil, 0o640) == nil && os.Chtimes(path, to, to) == nil
}
