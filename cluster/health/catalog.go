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
	// Meaning says when the problem is reported. The manual shows it.
	Meaning string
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
	{Servers, NoQuorum, alerting.Critical, confirmed, "Too few servers answer to elect a leader, so the cluster accepts no change."},
	{Servers, "ServerUnreachable", alerting.Critical, afterReboot, "A server does not answer."},
	{Servers, "ServerLagging", alerting.Warning, afterReboot, "A server is over 1,000 revisions behind, or is not a voter yet."},
	{Servers, "ServerDiskLow", alerting.Warning, confirmed, "A server's disk has under 512 MiB free."},
	{Servers, "ServerDiskFull", alerting.Critical, atOnce, "A server's disk has under 64 MiB free. A single server then refuses writes, and one of several servers exits."},
	{Servers, "MixedVersions", alerting.Warning, afterMaintenance, "The servers run different versions of Writ."},
	{Servers, "TwoVoters", alerting.Warning, afterMaintenance, "The cluster has exactly two voting servers, so the loss of either stops it."},

	// The rules NodeUnreachable and DiskFull are the critical alerts for a lost or full node.
	{Nodes, "NoNodes", alerting.Warning, afterMaintenance, "The cluster has no node, so no pod can run."},
	{Nodes, "NodeNotReady", alerting.Warning, afterReboot, "A node is not ready, or is shutting down."},
	{Nodes, "AgentUnreachable", alerting.Warning, afterReboot, "The leader cannot reach a node's agent."},
	{Nodes, "AgentOutdated", alerting.Warning, afterMaintenance, "A node's agent is older than the servers."},
	{Nodes, "NodeCordoned", alerting.Warning, afterMaintenance, "A node is cordoned, and gets no new pods."},
	{Nodes, "NodePressure", alerting.Warning, confirmed, "A node is short of a resource, and evicts pods."},
	{Nodes, "NodeDiskLow", alerting.Warning, confirmed, "A node's disk has under 10% free (at least 512 MiB, at most 4 GiB), or few inodes."},
	{Nodes, "RuntimeDown", alerting.Critical, confirmed, "A node's container runtime does not answer."},
	{Nodes, "TunnelDown", alerting.Critical, confirmed, "No packet, or no large packet, makes the round trip between two nodes in six attempts."},
	{Nodes, portUnreachable, alerting.Critical, confirmed, "An agent cannot open its HTTP or HTTPS port, or the port does not answer the leader's request within 2 seconds."},

	{Certificates, "CertificateExpiring", alerting.Warning, confirmed, "A certificate has under 110 days left (servers and nodes, which renew at 121), 14 days (a server's own certificate file), a year (the CA), or 30 days or a quarter of a short lifetime (kubeconfigs and Ingresses)."},
	{Certificates, "CertificateExpired", alerting.Critical, atOnce, "A certificate has expired."},
	{Certificates, "CertificateInvalid", alerting.Critical, afterReboot, "The TLS Secret of an Ingress is missing, malformed or for another host, or a certificate is not valid yet."},
	{Certificates, "CertificateNotIssued", alerting.Warning, afterReboot, "The cluster could not obtain a certificate for an Ingress."},
	{Clocks, "ClockSkew", alerting.Warning, afterReboot, "A machine's clock differs from the leader's clock by over 5 seconds."},

	// The rules of the same names take over from the first two when they become critical.
	{Workloads, "CrashLoop", alerting.Warning, afterReboot, "A container backs off, or has recently failed within a minute of its start (10 minutes after 3 restarts)."},
	{Workloads, "WorkloadUnavailable", alerting.Warning, afterReboot, "Too few pods are ready, although no rollout is in progress and no pod is under 5 minutes old."},
	{Workloads, "ImagePull", alerting.Warning, afterReboot, "A node cannot pull a pod's image."},
	{Workloads, "ContainerError", alerting.Warning, afterReboot, "A container cannot be created or started."},
	{Workloads, "PodPending", alerting.Warning, confirmed, "A pod has been pending for 5 minutes."},
	{Workloads, "RolloutStuck", alerting.Warning, confirmed, "A workload's rollout makes no progress."},
	{Workloads, "CanaryHeld", alerting.Warning, confirmed, "No apply has checked a running canary for 40 seconds."},
	{Workloads, "DependencyNotReady", alerting.Warning, afterReboot, "A Dependency has not been ready for a minute."},
	{Workloads, "IngressServiceMissing", alerting.Warning, confirmed, "An Ingress names a Service that does not exist."},
	{Workloads, "IngressErrors", alerting.Critical, confirmed, "In 5 minutes, 5% and at least 5 of the requests for a Service got a 5xx status, one of them in the last 2 minutes."},
	{Workloads, "IngressUnprotected", alerting.Critical, atOnce, "An Ingress asks for a protection or a change of routing that the cluster does not apply."},
	{Workloads, "IngressPasswordsInvalid", alerting.Warning, confirmed, "The Secret with the passwords of an Ingress is missing or invalid."},
	{Workloads, "IngressRouteIgnored", alerting.Warning, afterReboot, "A route of an Ingress is not served, because its host is not shared or an earlier route matches the same requests."},
	{Workloads, "JobBlocked", alerting.Warning, afterReboot, "A Job cannot start its pods."},
	{Workloads, "JobFailed", alerting.Warning, atOnce, "A failed Job exists, or a CronJob has not succeeded since a run that has ended."},
	{Workloads, "WorkflowFailed", alerting.Warning, atOnce, "The last run of a scheduled workflow has failed."},
	{Workloads, scheduleOverdue, alerting.Warning, afterReboot, "A CronJob or a scheduled workflow is 2 hours late."},
	{Workloads, "HeldAfterRestore", alerting.Warning, atOnce, "A restore holds a claim or a workload back until you decide about its data."},

	{Volumes, "VolumeMoving", alerting.Warning, afterMaintenance, "A volume is moving to another node, which stops its pods."},
	{Volumes, "VolumeMoveFailed", alerting.Warning, atOnce, "The last move of a volume has failed."},
	{Volumes, "VolumeStaleCopies", alerting.Warning, afterMaintenance, "An outdated copy of a volume may take space on a node whose agent is down."},
	{Volumes, "VolumeNodeMissing", alerting.Critical, confirmed, "The node that holds a volume is not in the cluster."},
	{Volumes, "VolumeDataMissing", alerting.Critical, confirmed, "A volume's data is missing on its node."},
	{Volumes, "VolumeDataUnexpected", alerting.Warning, confirmed, "A node holds volume data that the cluster does not expect there."},

	{Backups, "BackupFailed", alerting.Critical, atOnce, "The last attempt of a backup or of a schedule has failed."},
	{Backups, "BackupOverdue", alerting.Critical, atOnce, "A backup schedule is 2 hours late."},
	{Backups, "BackupOld", alerting.Warning, atOnce, "The last backup is over 8 days old."},
	{Backups, "BackupPauseLong", alerting.Warning, atOnce, "The current or latest backup of a volume has paused its pods for over 10 seconds."},
	{Backups, "NoBackup", alerting.Warning, afterMaintenance, "No backup is recorded."},
	{Backups, "VolumesNotBackedUp", alerting.Warning, afterMaintenance, "The cluster has bound volumes, and no backup of the last 8 days includes volumes."},

	{Alerts, CheckUnknown, alerting.Warning, afterReboot, "A check could not be made, so its problem may exist unnoticed."},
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
