//go:build linux

package sandbox

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

func TestStandby(t *testing.T) {
	for _, scenario := range []string{"used", "expired", "memory", "stdin"} {
		t.Run(scenario, func(t *testing.T) {
			r, ctx := openRuntime(t), t.Context()
			defer r.Close()
			begun := time.Now()
			_, err := r.CreateSandbox(ctx, runtime.SandboxConfig{ID: "p", Hostname: "p"})
			check(t, err)
			waiting := func() *child {
				s := &r.pods["p"].standby
				s.mu.Lock()
				defer s.mu.Unlock()
				return s.child
			}
			first, dir := waiting(), t.TempDir()
			var stdout, stderr strings.Builder
			streams := runtime.Streams{Stdout: &stdout, Stderr: &stderr}
			switch scenario {
			case "expired":
				for waiting() != nil && time.Since(begun) < time.Minute {
					time.Sleep(10 * time.Millisecond)
				}
			case "memory":
				dir, err = r.CreateMemoryVolume(ctx, "p", "v", 0)
				check(t, err)
			case "stdin":
				streams.Stdin = strings.NewReader("")
			}
			check(t, os.WriteFile(filepath.Join(dir, "f"), []byte("contents"), 0o644))
			check(t, r.StartContainer(ctx, runtime.ContainerConfig{ID: "c", SandboxID: "p", Image: probe64,
				Args: []string{"read:/v/f", "complain:oops"}, Mounts: []runtime.Mount{{Source: dir, Target: "/v"}}, Streams: streams}))
			used := first != nil && first.cmd.Process == r.containers["c"].process
			if want := scenario == "used"; used != want && (used || time.Since(begun) < standbyLifetime) {
				t.Errorf("standby process used: %v, want %v", used, want)
			}
			if waiting() != nil || first != nil && !used && first.cmd.ProcessState == nil {
				t.Error("the standby process is left")
			}
			_, err = r.Wait(ctx, "c")
			check(t, err)
			if !strings.Contains(stdout.String(), "contents") || stderr.String() != "oops\n" {
				t.Errorf("got stdout %q and stderr %q", &stdout, &stderr)
			}
		})
	}
}
