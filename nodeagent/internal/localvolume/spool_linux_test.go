package localvolume

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"
)

// testSettleTime is above the longest tick of a kernel's clock.
const testSettleTime = 25 * time.Millisecond

func openTestSpool(t *testing.T, dir string) *spool {
	s, err := openSpool(t.Context(), spoolOptions{
		dir: t.TempDir(), volumeDirs: []string{dir}, settleTime: testSettleTime,
		readSpare: func() (int64, error) { return 1 << 40, nil },
	})
	check(t, err)
	t.Cleanup(s.close)
	return s
}

func requireTrackedWrites(t *testing.T, dir string) {
	f := must(os.Open(dir))
	defer f.Close()
	if !tracksMappedWrites(f) {
		t.Skip("needs a temporary directory on ext4, XFS or Btrfs")
	}
}

// expectExactCopy makes the last pass, and compares what it restores with the directory.
func expectExactCopy(t *testing.T, s *spool, dir string) {
	t.Helper()
	check(t, s.copyPaused(t.Context()))

	restored := t.TempDir()
	stream := encodeVolume(nil, func(w io.Writer) error {
		_, err := s.pack(w, 0)
		return err
	})
	check(t, receiveVolume(bytes.NewReader(stream), restored))
	if diff := cmp.Diff(describeTree(t, dir), describeTree(t, restored)); diff != "" {
		t.Errorf("%.3000s", diff)
	}
}

func mapFile(t *testing.T, name string) []byte {
	check(t, os.WriteFile(name, make([]byte, 2*blockSize), 0o600))
	f := must(os.OpenFile(name, os.O_RDWR, 0))
	defer f.Close()

	mapping := must(unix.Mmap(int(f.Fd()), 0, 2*blockSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED))
	t.Cleanup(func() { check(t, unix.Munmap(mapping)) })
	return mapping
}

// mutator changes a tree at random. Most of its operations fail on some names.
type mutator struct {
	random   *rand.Rand
	root     *os.Root
	mappings [][]byte
}

func (m *mutator) chooseName() string {
	name := fmt.Sprint("d", m.random.IntN(4))
	if m.random.IntN(30) > 0 {
		name += fmt.Sprint("/f", m.random.IntN(12))
	}
	return name
}

func (m *mutator) changeFile(name string, change func(*os.File, fs.FileInfo)) {
	f, err := m.root.OpenFile(name, os.O_RDWR|os.O_CREATE|unix.O_NONBLOCK, 0o644)
	if err != nil {
		return
	}
	defer f.Close()

	if info := must(f.Stat()); info.Mode().IsRegular() {
		change(f, info)
	}
}

func (m *mutator) mutate() {
	name, other := m.chooseName(), m.chooseName()
	text := fmt.Append(nil, m.random.Uint64())

	switch m.random.IntN(14) {
	case 0, 1, 2:
		m.changeFile(name, func(f *os.File, _ fs.FileInfo) { _, _ = f.WriteAt(text, m.random.Int64N(3*blockSize)) })
	case 3:
		m.changeFile(name, func(f *os.File, info fs.FileInfo) {
			_, _ = f.WriteAt(text[:min(int64(len(text)), info.Size())], 0)
			_ = m.root.Chtimes(name, info.ModTime(), info.ModTime())
		})
	case 4:
		m.changeFile(name, func(f *os.File, _ fs.FileInfo) { _ = f.Truncate(m.random.Int64N(5 * blockSize)) })
	case 5:
		m.changeFile(name, func(f *os.File, _ fs.FileInfo) { _ = unix.Fsetxattr(int(f.Fd()), "user.note", text[:8], 0) })
	case 6:
		copy(m.mappings[m.random.IntN(len(m.mappings))], text)
	case 7:
		_ = m.root.Rename(name, other)
	case 8:
		m.changeFile(name, func(*os.File, fs.FileInfo) {
			if info, err := m.root.Lstat(name); err == nil && info.Mode().IsRegular() {
				_ = m.root.Link(name, other)
			}
		})
	case 9:
		_ = m.root.RemoveAll(name)
	case 10:
		_ = m.root.RemoveAll(name)
		_ = m.root.Symlink("/outside", name)
	case 11:
		_ = m.root.RemoveAll(name)
		_ = createFIFO(m.root, filepath.Base(name))
		_ = m.root.Rename(filepath.Base(name), name)
	case 12:
		_ = m.root.Chmod(name, 0o700|fs.FileMode(m.random.IntN(0o100)))
	case 13:
		_ = m.root.Remove(filepath.Dir(name))
		_ = m.root.MkdirAll(filepath.Dir(name), 0o755)
	}
}

func TestSpoolEqualsTheTreeAtThePause(t *testing.T) {
	reused := 0
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			dir := t.TempDir()
			m := &mutator{random: rand.New(rand.NewPCG(seed, 0)), root: must(os.OpenRoot(dir))}
			defer m.root.Close()
			for i := range 4 {
				check(t, m.root.Mkdir(fmt.Sprint("d", i), 0o755))
				m.mappings = append(m.mappings, mapFile(t, filepath.Join(dir, fmt.Sprint("mapped", i))))
			}
			for range 200 {
				m.mutate()
			}
			time.Sleep(testSettleTime)

			s := openTestSpool(t, dir)
			running, pause := context.WithCancel(t.Context())
			var app sync.WaitGroup
			app.Go(func() {
				defer pause()
				for range 60 {
					m.mutate()
					time.Sleep(time.Duration(m.random.IntN(1500)) * time.Microsecond)
				}
			})
			for running.Err() == nil && !t.Failed() {
				if err := s.makeLivePass(t.Context()); err != nil {
					t.Error(err)
				}
			}
			app.Wait()

			live := map[*fileCopy]bool{}
			for _, c := range s.copies {
				live[c] = true
			}
			expectExactCopy(t, s, dir)
			for _, c := range s.copies {
				if live[c] && c.seenIn == s.pass {
					reused++
				}
			}
		})
	}

	requireTrackedWrites(t, t.TempDir())
	if reused < 50 {
		t.Errorf("the last passes reused only %d copies", reused)
	}
}

func TestSpoolSeesAWriteToADirtyMappedPage(t *testing.T) {
	for _, parent := range []string{t.TempDir(), "/dev/shm"} {
		dir, err := os.MkdirTemp(parent, "volume")
		if err != nil {
			t.Skip(err)
		}
		t.Cleanup(func() { check(t, os.RemoveAll(dir)) })

		mapping := mapFile(t, filepath.Join(dir, "mapped"))
		copy(mapping, "old")
		time.Sleep(2 * testSettleTime)

		s := openTestSpool(t, dir)
		check(t, s.copyLive(t.Context()))
		copy(mapping, "new")
		expectExactCopy(t, s, dir)
	}
}

func TestSpoolCopiesLittleDuringThePauseAndStaysSmall(t *testing.T) {
	dir := t.TempDir()
	requireTrackedWrites(t, dir)
	at := func(name string) string { return filepath.Join(dir, name) }
	large := bytes.Repeat([]byte("x"), largeFileBytes)
	check(t, os.Mkdir(at("dir"), 0o700), os.WriteFile(at("dir/quiet"), large, 0o600), os.Link(at("dir/quiet"), at("link")),
		os.WriteFile(at("sparse"), []byte("head"), 0o600), os.Truncate(at("sparse"), 32<<20))

	s := openTestSpool(t, dir)
	var copied int64
	for range 5 {
		check(t, os.WriteFile(at("busy"), large, 0o600))
		time.Sleep(2 * testSettleTime)
		check(t, s.makeLivePass(t.Context()))
		copied += s.copiedBytes
	}
	if copied/largeFileBytes != 1+maxLiveCopies {
		t.Errorf("the live passes copied %d bytes", copied)
	}

	check(t, os.Rename(at("dir"), at("renamed")))
	expectExactCopy(t, s, dir)
	if s.copiedBytes/largeFileBytes != 1 {
		t.Errorf("the last pass copied %d bytes, want only the busy file", s.copiedBytes)
	}

	var stat unix.Stat_t
	check(t, unix.Fstat(int(s.file.file.Fd()), &stat))
	if stat.Blocks*512/largeFileBytes != 2 || stat.Nlink != 0 {
		t.Errorf("the spool takes %d bytes and has %d names, want two large files and no name", stat.Blocks*512, stat.Nlink)
	}
}

func TestWalkDoesNotOpenWhatReplacesAFile(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "secret")
	check(t, os.WriteFile(secret, []byte("mine"), 0o600))

	for kind, create := range map[string]func(string) error{
		"link": func(name string) error { return os.Symlink(secret, name) },
		"pipe": func(name string) error { return unix.Mkfifo(name, 0o600) },
	} {
		name := filepath.Join(t.TempDir(), "file")
		check(t, os.WriteFile(name, nil, 0o600))
		_, err := walkTree(t.Context(), filepath.Dir(name), true, func(_ *entry, open opener) error {
			if open == nil {
				return nil
			}
			check(t, os.Remove(name), create(name))
			_, err := open()
			return err
		})
		if fmt.Sprint(err) != "open file: it was replaced during the copy" {
			t.Errorf("%s: %v", kind, err)
		}
	}
}
