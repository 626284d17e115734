//go:build linux

package sandbox

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/internal/shellword"
)

const (
	// firstSubID and subIDCount are useradd's defaults. Images use IDs up to
	// highestImageID, the user nobody.
	firstSubID, subIDCount, highestImageID = 100000, 65536, 65534
	// mapFailure is the environment variable that tells a program started by
	// Reenter why its subordinate IDs could not be mapped.
	mapFailure = "WRIT_USER_NAMESPACE_FAILURE"
)

// subIDFile is /etc/subuid or /etc/subgid as it concerns one user.
type subIDFile struct {
	// owned are the user's ranges, in file order and without overlaps.
	owned []idRange
	// free starts subIDCount IDs that are allocated to nobody.
	free uint64
}

func (r idRange) overlaps(other idRange) bool {
	return r.first < other.first+other.count && other.first < r.first+r.count
}

// parseSubIDs reads subuid(5). Like newuidmap, it ignores malformed lines.
func parseSubIDs(text, name string, uid int) subIDFile {
	file := subIDFile{free: firstSubID}
	taken := []idRange{{first: uint64(uid), count: 1}}
	for line := range strings.Lines(text) {
		fields := strings.Split(strings.TrimSpace(line), ":")
		if len(fields) != 3 {
			continue
		}
		first, firstErr := strconv.ParseUint(fields[1], 10, 32)
		count, countErr := strconv.ParseUint(fields[2], 10, 32)
		if firstErr != nil || countErr != nil || count == 0 || first+count > math.MaxUint32 {
			continue
		}
		r := idRange{first: first, count: count}
		taken = append(taken, r)
		// The kernel rejects a mapping that has a host ID twice.
		if (fields[0] == name || fields[0] == strconv.Itoa(uid)) && !r.overlaps(taken[0]) && !slices.ContainsFunc(file.owned, r.overlaps) {
			file.owned = append(file.owned, r)
		}
	}
	slices.SortFunc(taken, func(a, b idRange) int { return cmp.Compare(a.first, b.first) })
	for _, r := range taken {
		if r.overlaps(idRange{first: file.free, count: subIDCount}) {
			file.free = r.first + r.count
		}
	}
	return file
}

func (f subIDFile) count() (n uint64) {
	for _, r := range f.owned {
		n += r.count
	}
	return n
}

// subIDs is the host's configuration of subordinate IDs for one user.
type subIDs struct {
	uid int
	// name is empty for a user without an account.
	name          string
	users, groups subIDFile
	hasHelpers    bool
}

func readSubIDs(uid int) subIDs {
	s := subIDs{uid: uid}
	if account, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		s.name = account.Username
	}
	// A missing file allocates nothing.
	users, _ := os.ReadFile("/etc/subuid")
	groups, _ := os.ReadFile("/etc/subgid")
	s.users, s.groups = parseSubIDs(string(users), s.name, uid), parseSubIDs(string(groups), s.name, uid)
	_, uidErr := exec.LookPath("newuidmap")
	_, gidErr := exec.LookPath("newgidmap")
	s.hasHelpers = uidErr == nil && gidErr == nil
	return s
}

func (s subIDs) usable() bool { return s.hasHelpers && s.users.count() > 0 && s.groups.count() > 0 }

// HasSubordinateIDs reports whether Reenter would map subordinate IDs. Files
// that they own can be deleted only after Reenter.
func HasSubordinateIDs() bool { return readSubIDs(os.Geteuid()).usable() }

// writeMap maps a process's ID 0 to own, and IDs from 1 to the owned ranges.
func (f subIDFile) writeMap(helper string, pid, own int) error {
	args := []string{strconv.Itoa(pid), "0", strconv.Itoa(own), "1"}
	next := uint64(1)
	for _, r := range f.owned {
		args = append(args, fmt.Sprint(next), fmt.Sprint(r.first), fmt.Sprint(r.count))
		next += r.count
	}
	if out, err := exec.Command(helper, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", helper, err, strings.TrimSpace(string(out)))
	}
	return nil
}

// fixCommand returns the shell command that completes the configuration, if any.
func (s subIDs) fixCommand() string {
	var commands []string
	if !s.hasHelpers {
		commands = append(commands, "sudo apt install uidmap")
	}
	name := s.name
	if name == "" { // newuidmap and usermod need an account.
		name = fmt.Sprint("user", s.uid)
		commands = append(commands, fmt.Sprintf("sudo useradd --uid %d %s", s.uid, shellword.Quote(name)))
	}
	var flags string
	if s.users.count() < highestImageID {
		flags += fmt.Sprintf(" --add-subuids %d-%d", s.users.free, s.users.free+subIDCount-1)
	}
	if s.groups.count() < highestImageID {
		flags += fmt.Sprintf(" --add-subgids %d-%d", s.groups.free, s.groups.free+subIDCount-1)
	}
	if flags != "" {
		commands = append(commands, "sudo usermod"+flags+" "+shellword.Quote(name))
	}
	return strings.Join(commands, " && ")
}

// UserRemedy is empty if containers can use the users and groups that images
// commonly have. Otherwise it says why not and gives the commands that fix it.
// Call it in the process that runs the containers, that is, after Reenter.
func UserRemedy() string {
	ids, err := readIDMaps("/proc/self")
	if err != nil || len(ids.users) == 0 || mapped(ids.users, highestImageID) && mapped(ids.groups, highestImageID) {
		return ""
	}
	const problem = "containers cannot change user or chown files without subordinate IDs; "
	var steps []string
	if uid := int(ids.users[0].host); uid != 0 {
		if command := readSubIDs(uid).fixCommand(); command != "" {
			steps = append(steps, "run `"+command+"`")
		}
	}
	if failure := os.Getenv(mapFailure); failure != "" && len(steps) == 0 {
		steps = append(steps, "mapping them failed ("+failure+"); check that newuidmap and newgidmap are set-user-ID root (`sudo apt install --reinstall uidmap`) and that no_new_privs is not set")
	}
	restart := "restart writ"
	if os.Getenv(reentered) == "" {
		restart = "start writ outside this user namespace (without `unshare`), so that it can create its own"
	}
	return problem + strings.Join(append(steps, restart), ", then ")
}

// UserRemedy returns the result of the function UserRemedy.
func (*Runtime) UserRemedy() string { return UserRemedy() }
