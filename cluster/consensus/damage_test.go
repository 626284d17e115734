package consensus

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/store"
)

// damageFile changes the last file that matches, in place. nil removes its directory.
func (l *scriptedLeader) damageFile(pattern string, change func([]byte) []byte) {
	files, err := filepath.Glob(filepath.Join(l.follower.config.Dir, pattern))
	l.check(err)
	file := files[len(files)-1]
	content, err := os.ReadFile(file)
	l.check(err)
	if change == nil {
		l.check(os.RemoveAll(filepath.Dir(file)))
	} else {
		l.check(os.WriteFile(file, change(content), 0o600))
	}
}

func replaceText(old, text string) func([]byte) []byte {
	return func(b []byte) []byte { return bytes.ReplaceAll(b, []byte(old), []byte(text)) }
}

func expectError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(err), part) {
			t.Errorf("got %v, want %q", err, part)
		}
	}
}

func TestCorruptMemberDoesNotStart(t *testing.T) {
	for name, test := range map[string]struct {
		file   string
		change func([]byte) []byte
		want   string
	}{
		"frame header":      {"wal/*.wal", func(b []byte) []byte { b[32] = 0xff; return b }, "missing entries 11 to 12"},
		"last write":        {"wal/*.wal", replaceText("second", "sec0nd"), "missing entries 12 to 12"},
		"earlier write":     {"wal/*.wal", replaceText("first", "f1rst"), "log entry 11: checksum"},
		"entry type":        {"wal/*.wal", func(b []byte) []byte { b[42] = 1; return b }, "log entry 11: checksum"},
		"overlong number":   {"wal/*.wal", func(b []byte) []byte { copy(b[40:], bytes.Repeat([]byte{0xff}, 12)); return b }, "log entry 11"},
		"no log":            {"wal/*.wal", nil, "missing entries 11 to 12"},
		"metadata pages":    {"wal/*.db", func(b []byte) []byte { clear(b[2*os.Getpagesize():]); return b }, "open log"},
		"short metadata":    {"wal/*.db", func(b []byte) []byte { return b[:2*os.Getpagesize()] }, "open log"},
		"watermark":         {watermarkFile, func(b []byte) []byte { b[7]--; return b }, "wrong checksum"},
		"snapshot":          {"snapshots/*/state.bin", func(b []byte) []byte { return b[1:] }, "CRC mismatch"},
		"snapshot metadata": {"snapshots/*/meta.json", replaceText("{", "?"), "invalid metadata"},
		"snapshot index":    {"snapshots/*/meta.json", replaceText(`"Index":10`, `"Index":11`), "invalid metadata"},
		"no snapshot":       {"snapshots/*/meta.json", nil, "entries 6 to 10 is missing"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newScriptedLeader(t)
			l.installSnapshot(5)
			l.installSnapshot(10)
			l.mustAppend(10, 0, "first")
			l.mustAppend(11, 0, "second")
			l.check(l.follower.Close())
			l.damageFile(strings.Replace(test.file, "snapshots/", "snapshots/1-10-", 1), test.change)
			n, err := Open(t.Context(), Options{Dir: l.follower.config.Dir, Store: store.New(store.Options{})})
			if err == nil {
				n.Close()
			}
			expectError(t, err, "is corrupt", test.want, "writ server remove "+l.follower.Self().ID)
		})
	}
}

func TestCorruptEntryStopsARunningMember(t *testing.T) {
	l := newScriptedLeader(t)
	l.mustAppend(0, 0, slices.Repeat([]string{"first"}, 2*cachedEntries)...)
	l.damageFile("wal/*.wal", replaceText("first", "f1rst"))
	l.tryAppend(2*cachedEntries, 1)
	waitDone(t, l.follower.Node)
	expectError(t, l.follower.Err(), "log entry 1: checksum")
	l.expectState()
}

func TestUnwritableTermStopsAMember(t *testing.T) {
	l := newScriptedLeader(t)
	l.check(l.follower.log.meta.Close())
	if l.tryAppend(0, 0) {
		t.Error("a term that is not on disk was accepted")
	}
	waitDone(t, l.follower.Node)
	expectError(t, l.follower.Err(), "write metadata", "repair the disk")
}

func TestUnwritableSnapshotStopsAMember(t *testing.T) {
	l := newScriptedLeader(t)
	l.check(os.Remove(l.follower.dir.file("snapshots")))
	l.check(l.follower.dir.write("snapshots", ""))
	if l.sendSnapshot(10, new(bytes.Buffer), 0) == nil {
		t.Error("the snapshot was accepted")
	}
	waitDone(t, l.follower.Node)
	expectError(t, l.follower.Err(), "write snapshot", "repair the disk")
}

func TestUnfinishedSnapshotIsRemoved(t *testing.T) {
	l := newScriptedLeader(t)
	unfinished := l.follower.dir.file("snapshots/1-10-1.tmp")
	l.check(os.Mkdir(unfinished, 0o700))
	l.restartFollower()
	if _, err := os.Stat(unfinished); !os.IsNotExist(err) {
		t.Errorf("it is still there: %v", err)
	}
}
