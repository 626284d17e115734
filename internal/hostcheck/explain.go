package hostcheck

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
)

// Explain finds the cause of a failure to create or use namespaces. rootless says
// whether they depended on a new user namespace.
func Explain(failure error, rootless bool) *Restriction {
	executable, _ := os.Executable() // otherwise the fix relies on PATH
	m := machine{
		root:       os.DirFS("/"),
		executable: cmp.Or(executable, "writ"),
		isPod:      os.Getenv("KUBERNETES_SERVICE_HOST") != "",
		rootless:   rootless,
	}
	return m.explain(failure)
}

// IsInUserNamespace reports whether this process is outside the machine's initial user namespace.
func IsInUserNamespace() bool { return machine{root: os.DirFS("/")}.isInUserNamespace() }

type machine struct {
	root            fs.FS
	executable      string
	isPod, rootless bool
}

func (m machine) explain(failure error) *Restriction {
	if r := m.findDisablingSysctl(); r != nil {
		return r
	}

	options := m.describeContainerOptions()
	hasAppArmor := m.rootless && m.readSysctl(appArmorSysctl) == "1"
	switch {
	case errors.Is(failure, syscall.ENOSPC):
		return &Restriction{
			Cause: "a limit on the number of namespaces is reached, here or in an enclosing user namespace",
			Fix:   "list the limits there with `sysctl user`, and raise the low one, as in `sudo sysctl -w user.max_user_namespaces=15000`",
		}
	case options != "":
		if hasAppArmor {
			options += "; AppArmor restricts user namespaces too, so on the host, " + liftAppArmor
		}
		return &Restriction{Cause: fmt.Sprintf("this container does not allow pods (%v)", failure), Fix: options}
	case hasAppArmor:
		return &Restriction{Cause: "AppArmor restricts user namespaces", Fix: describeAppArmorFix(m.executable)}
	case m.rootless && !m.hasFile("proc/self/ns/user"):
		return &Restriction{Cause: "this kernel has no user namespaces", Fix: "use a kernel with CONFIG_USER_NS, or run as root"}
	}
	return &Restriction{
		Cause: fmt.Sprintf("the cause is unknown: no sysctl forbids namespaces, but a test of them failed (%v)", failure),
		Fix:   "run outside any chroot, sandbox or systemd unit with RestrictNamespaces; `sudo dmesg` shows the denials of security modules",
	}
}

func (m machine) findDisablingSysctl() *Restriction {
	for _, s := range []struct {
		name, value, kind string
		applies           bool
	}{
		{"kernel.unprivileged_userns_clone", "1", "unprivileged user", m.rootless},
		{"user.max_user_namespaces", "15000", "user", m.rootless},
		{"user.max_net_namespaces", "15000", "network", true},
		{"user.max_mnt_namespaces", "15000", "mount", true},
		{"user.max_pid_namespaces", "15000", "PID", true},
		{"user.max_ipc_namespaces", "15000", "IPC", true},
		{"user.max_uts_namespaces", "15000", "UTS", true},
	} {
		if !s.applies || m.readSysctl(s.name) != "0" {
			continue
		}

		fix := fmt.Sprintf("allow them with `sudo sysctl -w %s=%s`", s.name, s.value)
		if strings.HasPrefix(s.name, "user.") && m.isInUserNamespace() {
			fix += " in this user namespace, which has limits of its own, or run outside it"
		} else if m.describeContainerOptions() != "" {
			fix += " on the container's host"
		}
		return &Restriction{Cause: fmt.Sprintf("%s is 0, which disables %s namespaces", s.name, s.kind), Fix: fix}
	}
	return nil
}

// describeContainerOptions returns what this container needs, or "" outside of one.
func (m machine) describeContainerOptions() string {
	// A pod's writable layer cannot be on the container's own overlay file system.
	const volume = " --volume /tmp --env XDG_STATE_HOME=/tmp"

	switch {
	case m.isPod:
		return "set `securityContext: {privileged: true}` on the container, mount an emptyDir at /tmp, and set XDG_STATE_HOME=/tmp"
	case m.hasFile("run/.containerenv"):
		return "start it with `podman run --privileged" + volume + "`"
	case m.hasFile(".dockerenv") && !m.rootless:
		return "start it with `docker run --privileged" + volume + "`"
	case m.hasFile(".dockerenv"):
		return "start it with `docker run --security-opt seccomp=unconfined --security-opt apparmor=unconfined --security-opt systempaths=unconfined" + volume + "`"
	}
	return ""
}

func (m machine) isInUserNamespace() bool {
	ids, err := fs.ReadFile(m.root, "proc/self/uid_map")
	return err == nil && !slices.Equal(strings.Fields(string(ids)), []string{"0", "0", "4294967295"})
}

// readSysctl returns "" for a setting that this kernel lacks.
func (m machine) readSysctl(name string) string {
	data, _ := fs.ReadFile(m.root, "proc/sys/"+strings.ReplaceAll(name, ".", "/"))
	return strings.TrimSpace(string(data))
}

func (m machine) hasFile(name string) bool {
	_, err := fs.Stat(m.root, name)
	return err == nil
}
