package worker_test

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/internal/command"
	"github.com/writ-dev/writ/lang/worker"
)

// shellEvaluator runs Program.Expression in a child process, as a chart runs helm.
type shellEvaluator struct{}

func (shellEvaluator) Eval(ctx context.Context, p lang.Program) (*lang.Result, error) {
	c, err := command.Open(ctx, "tool")
	if err != nil {
		return nil, err
	}
	defer c.Close()
	out, err := c.Run(ctx, "UTC", p.Expression)
	return &lang.Result{Value: lang.Value{Kind: lang.String, Text: strings.TrimSpace(string(out))}}, err
}

func TestTimeLimitCountsCPUTime(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	if runtime.GOOS != "linux" {
		t.Skip("running children count only on Linux")
	}
	dir := module(t, map[string]string{"tool": "#!/bin/sh\n[ \"$1\" = version ] || eval \"$1\"\n"})
	if err := os.Chmod(filepath.Join(dir, "tool"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	for _, c := range []struct {
		name, script string
		wall         time.Duration
		want         string
	}{
		{"waiting", "sleep 1.5; echo done", time.Hour, "done"},
		{"busy child", "while :; do :; done", time.Hour, "LANG101 evaluation took longer than 500ms and was stopped"},
		{"blocked child", "exec sleep 3600", time.Second, "LANG101 evaluation did not finish within 1s of wall-clock time and was stopped"},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := pool(t, worker.Options{Root: dir, Timeout: 500 * time.Millisecond, WallTimeout: c.wall})
			r, err := p.Evaluator("shell").Eval(t.Context(), lang.Program{Entry: "a", Expression: c.script})
			var got string
			if err != nil {
				got = diag.From(err)[0].Code + " " + diag.From(err)[0].Message
			} else {
				got = r.Value.Text
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
