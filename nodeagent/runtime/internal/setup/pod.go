//go:build linux

package setup

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	goruntime "runtime"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/internal/podsecurity"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

// idPattern is what may name a sandbox or container: it names a directory too. It
// is compiled when it is first needed: most processes have no sandbox.
var idPattern = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,200}$`) })

// IsValidID reports whether id may name a sandbox, container or volume.
func IsValidID(id string) bool { return idPattern().MatchString(id) }

// OnThread runs f on a thread of its own, which ends with it: f may change
// what belongs to a thread without giving it back.
func OnThread(f func()) {
	go func() {
		goruntime.LockOSThread()
		if unix.Gettid() != unix.Getpid() {
			f()
			// No unlock: the Go runtime then ends the thread.
			return
		}
		// The main thread cannot end, and its namespaces are what /proc/PID/ns
		// shows. Hold it until f has got another.
		got := make(chan struct{})
		go func() {
			goruntime.LockOSThread()
			close(got)
			f()
		}()
		<-got
		goruntime.UnlockOSThread()
	}()
}

// SetSysctls runs on the pod's thread, whose namespaces /proc/sys then shows.
func SetSysctls(sysctls map[string]string) error {
	// A container may bind any port whoever it runs as: the ports are its own.
	// Kernels without the setting ask for a capability, which root has.
	_ = os.WriteFile("/proc/sys/net/ipv4/ip_unprivileged_port_start", []byte("0"), 0)
	for _, name := range slices.Sorted(maps.Keys(sysctls)) {
		if !podsecurity.IsSafeSysctl(name) {
			return fmt.Errorf("sysctl %s is %w; supported are %s", name, runtime.ErrUnsupported, strings.Join(podsecurity.Sysctls(), ", "))
		}
		if err := os.WriteFile("/proc/sys/"+strings.ReplaceAll(name, ".", "/"), []byte(sysctls[name]), 0); err != nil {
			return fmt.Errorf("set sysctl %s to %q: %w", name, sysctls[name], err)
		}
	}
	return nil
}

// WriteEtcFiles writes the pod's hostname, hosts and resolv.conf to dir.
func WriteEtcFiles(dir string, c runtime.SandboxConfig) error {
	hostname := []byte(c.Hostname + "\n")
	for name, data := range map[string][]byte{"hostname": hostname, "hosts": []byte(c.Hosts), "resolv.conf": []byte(c.ResolvConf)} {
		file := filepath.Join(dir, name)
		// Every user of a container reads them, whatever the umask.
		if err := errors.Join(os.WriteFile(file, data, 0o644), os.Chmod(file, 0o644)); err != nil {
			return err
		}
	}
	return nil
}

// AddEtcMounts mounts the files of WriteEtcFiles where the container mounts nothing itself.
func (s *Process) AddEtcMounts(dir string) {
	for _, name := range []string{"hostname", "hosts", "resolv.conf"} {
		target := "/etc/" + name
		if !slices.ContainsFunc(s.Mounts, func(m runtime.Mount) bool { return m.Target == target }) {
			s.Mounts = append(s.Mounts, runtime.Mount{Source: filepath.Join(dir, name), Target: target})
		}
	}
}
