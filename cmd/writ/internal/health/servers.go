package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/members"
)

func checkServers(r *Report, f Facts) {
	s := f.Servers
	if err := s.CheckQuorum(); err != nil {
		cause, remedy, _ := strings.Cut(err.Error(), "; ")
		r.addProblem(Servers, "NoQuorum", "cluster", cause, remedy)
	}
	var versions []string
	for _, m := range s.Members {
		checkServer(r, m)
		if m.Error != "" {
			continue
		}
		version := m.Version
		if m.Disk == nil { // builds without a version number differ in this
			version += " (an older release)"
		}
		if !slices.Contains(versions, version) {
			versions = append(versions, version)
		}
	}
	if len(versions) > 1 {
		r.addProblem(Servers, "MixedVersions", "cluster", "the servers run different versions: "+strings.Join(versions, ", "),
			"finish the upgrade: restart the older servers with the new binary, one at a time")
	}
	if s.Voters == 2 {
		r.addProblem(Servers, "TwoVoters", "cluster", "it has two voters, so the loss of either one stops it",
			"add a third server with 'writ token create --server'")
	}
}

func checkServer(r *Report, m api.MemberStatus) {
	subject := "server " + m.Address
	if m.Error != "" {
		r.addProblem(Servers, "ServerUnreachable", subject, "unreachable: "+m.Error,
			"read its log and start or reconnect it; if it is lost for good, run 'writ server remove "+m.ID+"'")
		r.addUnchecked(Servers, "disk, certificate and clock of "+subject, "it is unreachable")
		return
	}
	const lagRemedy = "wait for it to catch up; if it does not, check its disk, network and log"
	if m.Lag > members.MaxLag {
		r.addProblem(Servers, "ServerLagging", subject, fmt.Sprintf("it is %d revisions behind", m.Lag), lagRemedy)
	} else if m.Role == api.RoleNonVoter {
		r.addProblem(Servers, "ServerLagging", subject, "it is not a voter yet", lagRemedy)
	}
	switch d := m.Disk; {
	case d == nil:
		r.addUnchecked(Servers, "disk and clock of "+subject, "it, or the server that answered, runs an older release; upgrade the servers")
	case d.Error != "":
		r.addUnchecked(Servers, "disk of "+subject, d.Error)
	case d.IsFull():
		r.addProblem(Servers, "ServerDiskFull", subject, "it refuses writes for lack of space: "+describeSpace(*d), describeSpaceRemedy(*d))
	case d.IsLow():
		r.addProblem(Servers, "ServerDiskLow", subject, "low disk space: "+describeSpace(*d), describeSpaceRemedy(*d))
	}
}

func describeSpace(d api.DiskSpace) string {
	if d.IsFull() {
		return fmt.Sprintf("%s has %d MiB free, and the minimum is %d MiB", d.Path, d.FreeBytes>>20, d.MinFreeBytes>>20)
	}
	return fmt.Sprintf("%s has %d MiB free, and counts as full at %d MiB", d.Path, d.FreeBytes>>20, d.MinFreeBytes>>20)
}

func describeSpaceRemedy(d api.DiskSpace) string {
	return "free space on the file system of " + d.Path + ", or enlarge it"
}
