package health

import (
	"slices"

	"github.com/writ-dev/writ/cluster/alerting"
)

// Area groups findings.
type Area string

// The areas, in the order of a report.
const (
	Servers      Area = "servers"
	Nodes        Area = "nodes"
	Certificates Area = "certificates"
	Clocks       Area = "clocks"
	Workloads    Area = "workloads"
	Volumes      Area = "volumes"
	Backups      Area = "backups"
	Alerts       Area = "alerts"
	// Releases and Addons are checked by the client, and raise no alerts.
	Releases Area = "releases"
	Addons   Area = "addons"
)

var areas = []Area{Servers, Nodes, Certificates, Clocks, Workloads, Volumes, Backups, Alerts, Releases, Addons}

// The codes that other packages treat specially.
const (
	NoQuorum = "NoQuorum"
	// CheckUnknown is the code of [Report.ListUnexplained].
	CheckUnknown = "CheckUnknown"
)

// Check is a kind of problem, and the default alert for it.
type Check struct {
	Area Area
	// Code is that of its problems, and the name of its alert.
	Code     string
	Severity string
	// Intervals is for how many intervals of the monitoring a problem must last before
	// its alert fires.
	Intervals int
}

// The values of Check.Intervals.
const (
	// atOnce is for a recorded failure, or a check that has a grace period of its own.
	atOnce = 0
	// confirmed is for a measurement that can fail once.
	confirmed = 2
	// afterReboot leaves the time to restart a machine or a pod.
	afterReboot = 8
	// afterMaintenance leaves the time to finish a set-up, an upgrade or a drain.
	afterMaintenance = 40
)

var checks = []Check{
	{Servers, NoQuorum, alerting.Critical, confirmed},
	{Servers, "ServerUnreachable", alerting.Critical, afterReboot},
	{Servers, "ServerLagging", alerting.Warning, afterReboot},
	{Servers, "ServerDiskLow", alerting.Warning, confirmed},
	{Servers, "ServerDiskFull", alerting.Critical, atOnce},
	{Servers, "MixedVersions", alerting.Warning, afterMaintenance},
	{Servers, "TwoVoters", alerting.Warning, afterMaintenance},

	// The rules NodeUnreachable and DiskFull are the critical alerts for a lost or full node.
	{Nodes, "NoNodes", alerting.Warning, afterMaintenance},
	{Nodes, "NodeNotReady", alerting.Warning, afterReboot},
	{Nodes, "AgentUnreachable", alerting.Warning, afterReboot},
	{Nodes, "AgentOutdated", alerting.Warning, afterMaintenance},
	{Nodes, "NodeCordoned", alerting.Warning, afterMaintenance},
	{Nodes, "NodePressure", alerting.Warning, confirmed},
	{Nodes, "NodeDiskLow", alerting.Warning, confirmed},
	{Nodes, "RuntimeDown", alerting.Critical, confirmed},
	{Nodes, "TunnelDown", alerting.Critical, confirmed},
	{Nodes, portUnreachable, alerting.Critical, confirmed},

	{Certificates, "CertificateExpiring", alerting.Warning, confirmed},
	{Certificates, "CertificateExpired", alerting.Critical, atOnce},
	{Certificates, "CertificateInvalid", alerting.Critical, afterReboot},
	{Certificates, "CertificateNotIssued", alerting.Warning, afterReboot},
	{Clocks, "ClockSkew", alerting.Warning, afterReboot},

	// The rules of the same names take over from the first two when they become critical.
	{Workloads, "CrashLoop", alerting.Warning, afterReboot},
	{Workloads, "WorkloadUnavailable", alerting.Warning, afterReboot},
	{Workloads, "ImagePull", alerting.Warning, afterReboot},
	{Workloads, "ContainerError", alerting.Warning, afterReboot},
	{Workloads, "PodPending", alerting.Warning, confirmed},
	{Workloads, "RolloutStuck", alerting.Warning, confirmed},
	{Workloads, "CanaryHeld", alerting.Warning, confirmed},
	{Workloads, "DependencyNotReady", alerting.Warning, afterReboot},
	{Workloads, "IngressServiceMissing", alerting.Warning, confirmed},
	{Workloads, "IngressErrors", alerting.Critical, confirmed},
	{Workloads, "IngressUnprotected", alerting.Critical, atOnce},
	{Workloads, "IngressPasswordsInvalid", alerting.Warning, confirmed},
	{Workloads, "IngressRouteIgnored", alerting.Warning, afterReboot},
	{Workloads, "JobBlocked", alerting.Warning, afterReboot},
	{Workloads, "JobFailed", alerting.Warning, atOnce},
	{Workloads, "WorkflowFailed", alerting.Warning, atOnce},
	{Workloads, scheduleOverdue, alerting.Warning, afterReboot},
	{Workloads, "HeldAfterRestore", alerting.Warning, atOnce},

	{Volumes, "VolumeMoving", alerting.Warning, afterMaintenance},
	{Volumes, "VolumeMoveFailed", alerting.Warning, atOnce},
	{Volumes, "VolumeStaleCopies", alerting.Warning, afterMaintenance},
	{Volumes, "VolumeNodeMissing", alerting.Critical, confirmed},
	{Volumes, "VolumeDataMissing", alerting.Critical, confirmed},
	{Volumes, "VolumeDataUnexpected", alerting.Warning, confirmed},

	{Backups, "BackupFailed", alerting.Critical, atOnce},
	{Backups, "BackupOverdue", alerting.Critical, atOnce},
	{Backups, "BackupOld", alerting.Warning, atOnce},
	{Backups, "BackupPauseLong", alerting.Warning, atOnce},
	{Backups, "NoBackup", alerting.Warning, afterMaintenance},
	{Backups, "VolumesNotBackedUp", alerting.Warning, afterMaintenance},

	{Alerts, CheckUnknown, alerting.Warning, afterReboot},
}

// ListChecks returns the checks that raise alerts. The other problems of a report, all
// in the area Alerts, are alerts already.
func ListChecks() []Check { return slices.Clone(checks) }

func findArea(code string) Area {
	for _, c := range checks {
		if c.Code == code {
			return c.Area
		}
	}
	return Alerts
}
