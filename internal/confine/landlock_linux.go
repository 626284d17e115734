package confine

import (
	"fmt"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Sets of Landlock rights.
const (
	accessRead = unix.LANDLOCK_ACCESS_FS_READ_FILE | unix.LANDLOCK_ACCESS_FS_READ_DIR
	accessRun  = accessRead | unix.LANDLOCK_ACCESS_FS_EXECUTE
	accessEdit = accessRead | unix.LANDLOCK_ACCESS_FS_WRITE_FILE | unix.LANDLOCK_ACCESS_FS_TRUNCATE
	accessOwn  = accessEdit | unix.LANDLOCK_ACCESS_FS_MAKE_REG | unix.LANDLOCK_ACCESS_FS_MAKE_DIR |
		unix.LANDLOCK_ACCESS_FS_REMOVE_FILE | unix.LANDLOCK_ACCESS_FS_REMOVE_DIR | unix.LANDLOCK_ACCESS_FS_REFER
	// accessFile has those of the rights above that apply to a single file.
	accessFile = (accessRun | accessEdit) &^ unix.LANDLOCK_ACCESS_FS_READ_DIR
)

// rule grants access to a file, or to everything below a directory.
type rule struct {
	path   string
	access uint64
}

// CheckSupport returns the reason why this system cannot confine programs, or nil.
func CheckSupport() error {
	_, err := queryABI()
	return err
}

func queryABI() (int, error) {
	version, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION)
	if errno != 0 {
		return 0, fmt.Errorf("the kernel cannot confine it: Landlock is unavailable (%w)", errno)
	}
	return int(version), nil
}

// listRestrictions returns everything that a version of Landlock can deny.
func listRestrictions(abi int) unix.LandlockRulesetAttr {
	var all unix.LandlockRulesetAttr
	for version, added := range map[int]unix.LandlockRulesetAttr{
		1:  {Handled_access_fs: unix.LANDLOCK_ACCESS_FS_REFER - 1},
		2:  {Handled_access_fs: unix.LANDLOCK_ACCESS_FS_REFER},
		3:  {Handled_access_fs: unix.LANDLOCK_ACCESS_FS_TRUNCATE},
		4:  {Handled_access_net: unix.LANDLOCK_ACCESS_NET_BIND_TCP | unix.LANDLOCK_ACCESS_NET_CONNECT_TCP},
		5:  {Handled_access_fs: unix.LANDLOCK_ACCESS_FS_IOCTL_DEV},
		6:  {Scoped: unix.LANDLOCK_SCOPE_ABSTRACT_UNIX_SOCKET | unix.LANDLOCK_SCOPE_SIGNAL},
		9:  {Handled_access_fs: unix.LANDLOCK_ACCESS_FS_RESOLVE_UNIX},
		10: {Handled_access_net: unix.LANDLOCK_ACCESS_NET_BIND_UDP | unix.LANDLOCK_ACCESS_NET_CONNECT_SEND_UDP},
	} {
		if version <= abi {
			all.Handled_access_fs |= added.Handled_access_fs
			all.Handled_access_net |= added.Handled_access_net
			all.Scoped |= added.Scoped
		}
	}
	return all
}

// restrictThread denies the calling thread everything but what the rules grant.
// go-landlock is not used because it restricts all threads of a process.
func restrictThread(rules []rule) error {
	abi, err := queryABI()
	if err != nil {
		return err
	}
	denied := listRestrictions(abi)
	ruleset, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, uintptr(unsafe.Pointer(&denied)), unsafe.Sizeof(denied), 0)
	if errno != 0 {
		return fmt.Errorf("create Landlock ruleset: %w", errno)
	}
	defer unix.Close(int(ruleset))
	for _, r := range rules {
		if err := addRule(ruleset, r.path, r.access&denied.Handled_access_fs); err != nil {
			return fmt.Errorf("allow %s: %w", r.path, err)
		}
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("set no_new_privs: %w", err)
	}
	if _, _, errno := unix.Syscall(unix.SYS_LANDLOCK_RESTRICT_SELF, ruleset, 0, 0); errno != 0 {
		return fmt.Errorf("enforce Landlock ruleset: %w", errno)
	}
	return nil
}

func addRule(ruleset uintptr, path string, access uint64) error {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil // no system has all paths, and a skipped rule grants nothing
	}
	defer unix.Close(fd)
	var info unix.Stat_t
	if err := unix.Fstat(fd, &info); err != nil {
		return err
	}
	if info.Mode&unix.S_IFMT != unix.S_IFDIR {
		access &= accessFile
	}
	beneath := unix.LandlockPathBeneathAttr{Allowed_access: access, Parent_fd: int32(fd)}
	if _, _, errno := unix.Syscall6(unix.SYS_LANDLOCK_ADD_RULE, ruleset, unix.LANDLOCK_RULE_PATH_BENEATH, uintptr(unsafe.Pointer(&beneath)), 0, 0, 0); errno != 0 {
		return errno
	}
	return nil
}
