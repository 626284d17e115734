package localvolume

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/section"
)

// testNode has a volume with one writer, and receives its backup.
type testNode struct {
	*httptest.ResponseRecorder
	copier   *Copier
	spare    atomic.Int64
	isPaused bool
	// onPause and onWrite are optional.
	onPause, onWrite func()
	// sentPaused counts the bytes that were sent during a pause.
	sentPaused int
	// sentBeforePause is the stream at the start of the last pause.
	sentBeforePause []byte
}

func newTestNode(t *testing.T) *testNode {
	dir := t.TempDir()
	content := make([]byte, roomCheckBytes+blockSize)
	rand.Read(content)
	check(t, os.Mkdir(filepath.Join(dir, "v"), 0o700), os.WriteFile(filepath.Join(dir, "v/file"), content, 0o600))

	n := &testNode{ResponseRecorder: httptest.NewRecorder()}
	n.spare.Store(1 << 30)
	n.copier = New(nil, "n", dir, nil).NewCopier(Host{
		ListPods:       func(context.Context) ([]*corev1.Pod, error) { return newDumpingPods("", "", ""), nil },
		ReadSpareBytes: func(string) (int64, error) { return n.spare.Load(), nil },
		Pause: func(context.Context, *corev1.Pod) (func() error, error) {
			n.isPaused, n.sentBeforePause = true, bytes.Clone(n.Body.Bytes())
			if n.onPause != nil {
				n.onPause()
			}
			return func() error {
				n.isPaused = false
				return nil
			}, nil
		},
	})
	n.copier.settleTime = testSettleTime
	n.copier.KeepRecords(t.TempDir())
	return n
}

func (n *testNode) Write(b []byte) (int, error) {
	if n.isPaused {
		n.sentPaused += len(b)
	}
	if n.onWrite != nil {
		n.onWrite()
	}
	return n.ResponseRecorder.Write(b)
}

// backUp returns the last section that the node sends, and checks that it has cleaned up.
func (n *testNode) backUp(ctx context.Context, t *testing.T) (h section.Header, trailer section.Trailer) {
	out := newResponse(n)
	n.copier.sendGroup(ctx, out, []*corev1.PersistentVolume{newDumpedVolume()})
	check(t, out.Close())

	if _, isBlocked := n.copier.paused.Load("v"); isBlocked || n.isPaused {
		t.Error("the volume is still paused")
	}
	for _, fd := range must(filepath.Glob("/proc/self/fd/*")) {
		if target, _ := os.Readlink(fd); strings.HasPrefix(target, n.copier.dir) {
			t.Errorf("%s is still open", target)
		}
	}

	for in := section.NewReader(n.Body); ; {
		next, err := in.Next()
		if err == io.EOF {
			return h, trailer
		}
		check(t, err)
		h, trailer = next, must(in.Finish())
	}
}

func TestNothingIsSentDuringThePause(t *testing.T) {
	n := newTestNode(t)
	h, trailer := n.backUp(t.Context(), t)
	if n.sentPaused > 0 || h.Notice != "" || trailer.Warning != "" || trailer.Error != "" || trailer.PausedMillis == 0 {
		t.Errorf("sent %d bytes during the pause: %+v, %+v", n.sentPaused, h, trailer)
	}
}

func TestPauseForTheWholeTransferIsAnnounced(t *testing.T) {
	for name, prepare := range map[string]func(*testing.T, *testNode){
		"no room": func(_ *testing.T, n *testNode) { n.spare.Store(reserveBytes) },
		"full during the copy": func(_ *testing.T, n *testNode) {
			n.copier.host.ReadSpareBytes = func(string) (int64, error) { return n.spare.Swap(reserveBytes - 1), nil }
		},
		"full during the pause": func(_ *testing.T, n *testNode) {
			n.copier.settleTime = 0
			n.onPause = func() {
				n.spare.Store(reserveBytes - 1)
				_ = os.Chmod(filepath.Join(n.copier.dir, "v/file"), 0o640)
			}
		},
		"full during a stalled upload": func(t *testing.T, n *testNode) {
			n.onWrite = func() {
				n.onWrite = nil
				n.spare.Store(0)
				time.Sleep(4 * roomCheckInterval)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newTestNode(t)
			prepare(t, n)
			h, trailer := n.backUp(t.Context(), t)

			for _, want := range []string{"node n has no room", "it needs 73 MiB, and ", "free space on the file system of"} {
				if !strings.Contains(trailer.Warning, want) {
					t.Errorf("the trailer lacks %q: %+v", want, trailer)
				}
			}
			if h.Notice != "claim /db: "+trailer.Warning || !bytes.Contains(n.sentBeforePause, []byte(h.Notice)) {
				t.Errorf("the notice %q was not sent before the pause", h.Notice)
			}

			restarted := New(nil, "n", n.copier.dir, nil)
			restarted.KeepRecords(n.copier.recordDir)
			if pause := restarted.ReadPauses([]string{"v"})["v"]; pause.Cause != api.PauseNoRoom || pause.Ongoing {
				t.Errorf("a restarted agent reports %+v", pause)
			}
		})
	}
}

func TestPauseIsReportedUntilABackupNeedsNone(t *testing.T) {
	n := newTestNode(t)
	n.spare.Store(0)
	var during api.BackupPause
	n.onWrite = func() {
		if n.isPaused {
			during = n.copier.ReadPauses([]string{"v"})["v"]
		}
	}
	n.backUp(t.Context(), t)
	if !during.Ongoing {
		t.Errorf("during the pause: %+v", during)
	}

	n.copier.host.ListPods = func(context.Context) ([]*corev1.Pod, error) { return nil, nil }
	h, trailer := n.backUp(t.Context(), t)
	if pauses := n.copier.ReadPauses([]string{"v"}); len(pauses) > 0 || h.Notice != "" || trailer.Bytes == 0 {
		t.Errorf("without writers: %+v, %+v, %+v", pauses, h, trailer)
	}
}

func TestPodThatStartsDoesNotWaitForTheDestination(t *testing.T) {
	n := newTestNode(t)
	listRunning := n.copier.host.ListPods
	n.copier.host.ListPods = func(context.Context) ([]*corev1.Pod, error) { return nil, nil }
	n.onWrite = func() {
		n.onWrite, n.copier.host.ListPods = nil, listRunning
		if err := n.copier.admitMount("v"); err != nil {
			t.Error(err)
		}
	}

	_, trailer := n.backUp(t.Context(), t)
	if !bytes.Contains(n.sentBeforePause, []byte(errPodStarted.Error())) || trailer.Error != "" || trailer.PausedMillis == 0 {
		t.Errorf("the first section was not replaced by a copy with a pause: %+v", trailer)
	}
}

func TestLostClientEndsThePause(t *testing.T) {
	n := newTestNode(t)
	ctx, cancel := context.WithCancel(t.Context())
	n.onPause = cancel
	if h, _ := n.backUp(ctx, t); h.Name != "" {
		t.Errorf("sent %+v", h)
	}
}

type slowWriter struct{}

func (slowWriter) Write(b []byte) (int, error) {
	time.Sleep(dumpTime)
	return len(b), nil
}

func TestDumpTimeExcludesTheDestination(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(nil, "n", t.TempDir(), nil).NewCopier(Host{
			Measure: func(context.Context, ...string) int64 { return 0 },
			Exec: func(_ context.Context, _ string, _ []string, stdout, _ io.Writer) (int, error) {
				_, err := io.CopyN(stdout, rand.Reader, 4<<20)
				return 0, err
			},
		})

		spent := map[string]time.Duration{}
		isSent := c.sendDump(t.Context(), section.NewWriter(slowWriter{}), newDumpedVolume(), newDumpingPods("dump", "/data/dump", ""), spent)
		if !isSent || spent[""] != 0 {
			t.Errorf("sent: %t, and charged %s", isSent, spent[""])
		}
	})
}
