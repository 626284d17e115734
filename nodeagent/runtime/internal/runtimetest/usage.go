package runtimetest

import (
	"testing"
	"time"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

// testUsage: what a container uses is its own, also what is executed in it, and
// what its children used that have ended.
func testUsage(t *testing.T, s *suite) {
	busy, idle := s.start(t, nil, "use:1m"), s.start(t, nil, "say:up", "sleep:1m")
	busy.until(t, "used")
	idle.until(t, "up")
	usage := func() (runtime.Usage, runtime.Usage) {
		t.Helper()
		all, err := s.Runtime.Usage()
		if err != nil {
			t.Fatal(err)
		}
		if len(all) != 2 {
			t.Fatalf("usage of %d containers, not 2: %+v", len(all), all)
		}
		return all[busy.id], all[idle.id]
	}
	b, i := usage()
	if b.CPU < 90*time.Millisecond || b.CPU > time.Minute || b.Memory < 64<<20 || b.Memory > 128<<20 || time.Since(b.Started) > time.Minute {
		t.Errorf("of 100 ms and 64 MiB: %+v", b)
	}
	if i.Memory == 0 || i.Memory > 48<<20 || i.CPU > b.CPU {
		t.Errorf("of a container that sleeps: %+v", i)
	}
	go func() {
		_, _ = s.Runtime.Exec(s.ctx, idle.id, runtime.ExecConfig{Argv: []string{"probe", "use:1m"}})
	}()
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		if _, i = usage(); i.Memory > 64<<20 && i.CPU >= 90*time.Millisecond {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("of a command that is executed: %+v", i)
		}
	}
	if err := s.Runtime.RemoveContainer(s.ctx, busy.id); err != nil {
		t.Fatal(err)
	}
	if all, err := s.Runtime.Usage(); err != nil || len(all) != 1 {
		t.Errorf("after one ended: %v %+v", err, all)
	}
}
