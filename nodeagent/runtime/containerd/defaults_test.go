//go:build linux

package containerd

import (
	"errors"
	"testing"

	"github.com/opencontainers/runtime-spec/specs-go"

	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

func TestOpenFilesLimit(t *testing.T) {
	testenv.RequireSuite(t, "system")
	for daemon, want := range map[uint64]uint64{1073741816: 1048576, 20000: 20000} {
		var p specs.Process
		err := hostDefaults{daemonOpenFiles: daemon}.applyTo(&p, runtime.ContainerConfig{})
		if err != nil || len(p.Rlimits) != 1 || p.Rlimits[0] != (specs.POSIXRlimit{Type: "RLIMIT_NOFILE", Soft: want, Hard: want}) {
			t.Errorf("the daemon has %d: got %v, %v; want %d", daemon, p.Rlimits, err, want)
		}
	}
}

func TestAppArmorProfile(t *testing.T) {
	testenv.RequireSuite(t, "system")
	errParser := errors.New("parser error")
	fail := func(string) error { return errParser }
	for name, c := range map[string]struct {
		load         func(string) error
		isUnconfined bool
		want         string
		err          error
	}{
		"no AppArmor": {},
		"default":     {load: func(string) error { return nil }, want: appArmorProfile},
		"unconfined":  {load: fail, isUnconfined: true},
		"broken":      {load: fail, err: errParser},
	} {
		var p specs.Process
		err := hostDefaults{loadProfile: c.load}.applyTo(&p, runtime.ContainerConfig{AppArmorUnconfined: c.isUnconfined})
		if !errors.Is(err, c.err) || p.ApparmorProfile != c.want {
			t.Errorf("%s: got %q, %v", name, p.ApparmorProfile, err)
		}
	}
}
