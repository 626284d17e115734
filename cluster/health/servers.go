package health

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/affinity"
	"github.com/writ-dev/writ/cluster/api"
)

func checkServers(r *Report, f Facts) {
	s := f.Servers
	if err := s.CheckQuorum(); err != nil {
		cause, remedy, _ := strings.Cut(err.Error(), "; ")
		r.report(NoQuorum, wholeCluster, cause, remedy)
	}

	var versions []string
	for _, m := range s.Members {
		checkServer(r, m, f.Nodes)
		if m.Error != "" {
			continue
		}
		version := fmt.Sprintf("%s (protocol level %d)", m.Version, m.GetProtocol())
		if !slices.Contains(versions, version) {
			versions = append(versions, version)
		}
	}
	if len(versions) > 1 {
		r.report("MixedVersions", wholeCluster, "the servers run different versions: "+strings.Join(versions, ", "),
			"finish the upgrade: restart the older servers with the new binary, one at a time")
	}
	if s.Voters == 2 {
		r.report("TwoVoters", wholeCluster, "it has two voters, so the loss of either one stops it",
			"add a third server with 'writ token create --server'")
	}
}

func nameServer(m api.MemberStatus) subject { return subject{text: "server " + m.Address} }

func checkServer(r *Report, m api.MemberStatus, nodes []*corev1.Node) {
	about := nameServer(m)
	if m.Error != "" {
		removal := "writ server remove " + m.ID
		if i := slices.IndexFunc(nodes, func(n *corev1.Node) bool { return m.RunsOn(n) && !affinity.IsReady(n) }); i >= 0 {
			removal = "writ drain " + nodes[i].Name + " --lost"
		}

		r.report("ServerUnreachable", about, "unreachable: "+m.Error, "read its log and start or reconnect it; if it is lost for good, run '"+removal+"'")
		r.addConsequence(Servers, "disk, certificate and clock of "+about.text, "it is unreachable")
		r.markUnknown(about, "ServerLagging", "ServerDiskFull", "ServerDiskLow", "CertificateExpiring", "CertificateExpired", "ClockSkew")
		return
	}
	const lagRemedy = "wait for it to catch up; if it does not, check its disk, network and log"
	if m.Lag > MaxLag {
		r.report("ServerLagging", about, fmt.Sprintf("it is %d revisions behind", m.Lag), lagRemedy)
	} else if m.Role == api.RoleNonVoter {
		r.report("ServerLagging", about, "it is not a voter yet", lagRemedy)
	}
	switch d := m.Disk; {
	case d == nil: // its level is 0, which MixedVersions reports
	case d.Error != "":
		r.AddUnchecked(Servers, "disk of "+about.text, d.Error)
		r.markUnknown(about, "ServerDiskFull", "ServerDiskLow")
	case d.IsFull():
		r.report("ServerDiskFull", about, "it refuses writes for lack of space: "+describeSpace(*d), describeSpaceRemedy(*d))
	case d.IsLow():
		r.report("ServerDiskLow", about, "low disk space: "+describeSpace(*d), describeSpaceRemedy(*d))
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
