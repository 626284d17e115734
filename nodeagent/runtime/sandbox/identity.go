//go:build linux

package sandbox

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/nodeagent/runtime/internal/setup"
)

// idMaps are the users and groups that exist in this user namespace.
type idMaps struct {
	users, groups []idRange
	// setGroups tells whether supplementary groups may be changed.
	setGroups bool
}

// idRange is count IDs from first. In a namespace's map, host is first's ID outside.
type idRange struct{ first, host, count uint64 }

func readIDMaps(dir string) (idMaps, error) {
	var m idMaps
	var err error
	if m.users, err = readIDMap(dir + "/uid_map"); err != nil {
		return m, err
	}
	if m.groups, err = readIDMap(dir + "/gid_map"); err != nil {
		return m, err
	}
	data, err := os.ReadFile(dir + "/setgroups")
	m.setGroups = err == nil && strings.TrimSpace(string(data)) == "allow"
	return m, nil
}

// readIDMap reads a map as user_namespaces(7) describes it.
func readIDMap(file string) ([]idRange, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read user namespace: %w", err)
	}
	var ranges []idRange
	for line := range strings.Lines(string(data)) {
		var first, outside, count uint64
		if _, err := fmt.Sscan(line, &first, &outside, &count); err != nil {
			return nil, fmt.Errorf("read user namespace: %s: %w", file, err)
		}
		ranges = append(ranges, idRange{first, outside, count})
	}
	return ranges, nil
}

func mapped(ranges []idRange, id int) bool {
	for _, r := range ranges {
		if uint64(id) >= r.first && uint64(id)-r.first < r.count {
			return true
		}
	}
	return false
}

// unmappedError names an ID that does not exist in the user namespace. The
// parent, which can see the host's configuration, adds the remedy.
func unmappedError(kind string, id int, source string) error {
	return unsupported(fmt.Sprintf("running as %s %d (from %s)", kind, id, source))
}

// check refuses who does not exist in the user namespace.
func (m idMaps) check(who setup.Identity, p setup.Privileges) error {
	if !mapped(m.users, who.UID) {
		return unmappedError("user", who.UID, p.UserSource)
	}
	if !mapped(m.groups, who.GID) {
		return unmappedError("group", who.GID, p.GroupSource)
	}
	return nil
}

// applyGroups sets the supplementary groups. Without subordinate IDs there is
// nothing to set: the only user owns every file.
func (m idMaps) applyGroups(who setup.Identity, p setup.Privileges) error {
	if !m.setGroups {
		return nil
	}
	for _, gid := range p.Groups {
		if !mapped(m.groups, gid) {
			return unmappedError("group", gid, "supplementalGroups or fsGroup")
		}
	}
	groups, err := setup.ResolveGroups("/", who, p)
	if err != nil {
		return err
	}
	// An unmapped group owns no file of the image.
	groups = slices.DeleteFunc(groups, func(gid int) bool { return !mapped(m.groups, gid) })
	if err := unix.Setgroups(groups); err != nil {
		return fmt.Errorf("set groups: %w", err)
	}
	return nil
}

// shareStreams lets the container reopen its streams by name, as in
// /dev/stderr, even after it changes user. Anything but a pipe or a terminal,
// such as /dev/null, belongs to the host and is left alone.
func shareStreams(uid int) {
	for fd := range 3 {
		var fs unix.Statfs_t
		if unix.Fstatfs(fd, &fs) != nil {
			continue
		}
		// After a failure the open descriptor still works.
		switch fs.Type {
		case unix.PIPEFS_MAGIC:
			_ = unix.Fchmod(fd, 0o666)
		case unix.DEVPTS_SUPER_MAGIC:
			_ = unix.Fchown(fd, uid, -1)
		}
	}
}

// dropPrivileges becomes who, with no more than p allows.
func dropPrivileges(who setup.Identity, p setup.Privileges) error {
	shareStreams(who.UID)
	if err := dropBounding(p.Capabilities); err != nil {
		return err
	}
	// Keys of the parent's session are none of the container's business; not
	// every kernel has keys.
	_, _ = unix.KeyctlJoinSessionKeyring("")
	// Without no_new_privs, installing a filter needs CAP_SYS_ADMIN.
	filter, err := seccompProgram()
	if err != nil {
		return err
	}
	if err := installFilter(filter); err != nil {
		return err
	}
	// The raw calls change this thread alone, which is the one that goes on.
	gid, uid := uintptr(who.GID), uintptr(who.UID)
	if err := rawCall("set group", unix.SYS_SETRESGID, gid, gid, gid); err != nil {
		return err
	}
	if err := rawCall("set user", unix.SYS_SETRESUID, uid, uid, uid); err != nil {
		return err
	}
	if err := keepCapabilities(who.UID, p.Capabilities); err != nil {
		return err
	}
	if p.AllowEscalation {
		return nil
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("set no_new_privs: %w", err)
	}
	return nil
}

func rawCall(what string, call, a, b, c uintptr) error {
	if _, _, errno := unix.RawSyscall(call, a, b, c); errno != 0 {
		return fmt.Errorf("%s: %w", what, errno)
	}
	return nil
}
