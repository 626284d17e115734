//go:build linux

package containerd

import (
	"fmt"

	"github.com/containerd/containerd/v2/contrib/apparmor"
	hostapparmor "github.com/containerd/containerd/v2/pkg/apparmor"
	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/nodeagent/runtime"
)

const (
	// maxOpenFiles protects programs that size a table by the limit, or close every
	// descriptor. The daemon's own limit can be a billion.
	maxOpenFiles = 1 << 20
	// appArmorProfile is the name under which containerd's default profile is loaded.
	appArmorProfile = "writ-default"
)

// hostDefaults are the settings of a process that depend on the machine. Execs
// inherit them from their container.
type hostDefaults struct {
	// daemonOpenFiles is the daemon's hard limit, which runc may be unable to raise.
	daemonOpenFiles uint64
	// loadProfile is nil without AppArmor.
	loadProfile func(name string) error
}

func readHostDefaults(daemonPID int) (hostDefaults, error) {
	var limit unix.Rlimit
	if err := unix.Prlimit(daemonPID, unix.RLIMIT_NOFILE, nil, &limit); err != nil {
		return hostDefaults{}, fmt.Errorf("read containerd's limit of open files: %w; run writ as root", err)
	}

	defaults := hostDefaults{daemonOpenFiles: limit.Max}
	if hostapparmor.HostSupports() {
		defaults.loadProfile = apparmor.LoadDefaultProfile
	}
	return defaults, nil
}

func (d hostDefaults) applyTo(process *specs.Process, config runtime.ContainerConfig) error {
	// Other limits are those of the daemon, as in Kubernetes.
	files := min(d.daemonOpenFiles, maxOpenFiles)
	process.Rlimits = []specs.POSIXRlimit{{Type: "RLIMIT_NOFILE", Soft: files, Hard: files}}

	if d.loadProfile == nil || config.AppArmorUnconfined {
		return nil
	}

	// At each start, because an administrator may have unloaded the profile.
	if err := d.loadProfile(appArmorProfile); err != nil {
		return fmt.Errorf("load AppArmor profile %s: %w; repair AppArmor on the node, or set securityContext.appArmorProfile.type to Unconfined", appArmorProfile, err)
	}
	process.ApparmorProfile = appArmorProfile
	return nil
}
