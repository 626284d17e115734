// Package health has the checks that decide whether a cluster is healthy.
//
// A [Reader] gathers [Facts], and [Evaluate] is a pure function of them. Every server
// does both in each round of its monitoring, which turns the problems into series and
// alerts, and the leader does so for writ status and the web page. A client runs the
// checks itself only if no leader does: without a quorum, or without an administrator's
// rights.
//
// Whatever could not be read is listed as unchecked, and a cluster with anything
// unchecked is never called healthy.
package health

import (
	"crypto/x509"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/backuprecord"
)

// Facts are what is known of a cluster. A nil pointer or list was not read, and
// Unread says why.
type Facts struct {
	// Now is the time by the answering server's clock.
	Now     time.Time
	Servers ServerStatus
	// IsOnServer says that there is no caller whose clock could be checked.
	IsOnServer bool
	// Caller is the kubeconfig's client certificate, if it has one.
	Caller          *x509.Certificate
	Nodes           []*corev1.Node
	Agents          []api.NodeHealth
	TLSSecrets      []TLSSecret
	ServedIngresses []ServedIngress
	Workloads       *WorkloadFacts
	InspectCanary   CanaryInspector
	RouteErrors     []RouteErrors
	Volumes         []*corev1.PersistentVolume
	Claims          []*corev1.PersistentVolumeClaim
	Backup          *api.BackupRecord
	BackupSchedules []api.BackupSchedule
	Alerts          []api.Alert
	Unread          []Unchecked
}

// WorkloadFacts are the workloads of all namespaces.
type WorkloadFacts struct {
	Deployments  []*appsv1.Deployment
	StatefulSets []*appsv1.StatefulSet
	DaemonSets   []*appsv1.DaemonSet
	Jobs         []*batchv1.Job
	CronJobs     []*batchv1.CronJob
	Pods         []*corev1.Pod
	Ingresses    []*networkingv1.Ingress
	Services     []*corev1.Service
	Dependencies []*api.Dependency
	Workflows    []*api.Workflow
	Sources      []*api.Source
	// Refusals are the Events about objects that a controller could not create.
	Refusals []*corev1.Event

	instanceFaults map[*api.Dependency]fault
}

// Report is the result of the checks.
type Report struct {
	ServerStatus
	Findings
	// Nodes, Volumes and Backup are absent if they could not be read.
	Nodes   []Node            `json:"nodes,omitzero"`
	Volumes []Volume          `json:"volumes,omitzero"`
	Backup  *api.BackupRecord `json:"backup,omitempty"`
	// BackupSchedules has the record of each scheduled backup.
	BackupSchedules []api.BackupSchedule `json:"backupSchedules,omitempty"`
	// OtherAlerts counts the firing alerts that do not affect the verdict.
	OtherAlerts int `json:"otherAlerts"`
	// CheckedAt is the time to which ages refer.
	CheckedAt time.Time `json:"checkedAt"`

	unknown unknownSet
}

// Evaluate runs all checks. The report has no verdict until [Findings.Conclude].
func Evaluate(f Facts) Report {
	return runChecks(f, checkUnread, checkServers, checkNodes, checkTunnels, checkPorts, checkCertificates, checkClocks, checkWorkloads,
		checkIngresses, checkServedIngresses, checkRouteErrors, checkDependencies, checkWorkflows, checkHolds, checkVolumes, checkUnexpectedData, checkBackups, checkPauses, checkAlerts)
}

// CheckObjects runs only the checks of nodes and workloads, which apply to Kubernetes too.
func CheckObjects(f Facts) Report {
	return runChecks(f, checkNodes, checkWorkloads, checkIngresses, checkWorkflows)
}

func runChecks(f Facts, steps ...func(*Report, Facts)) Report {
	r := Report{ServerStatus: f.Servers, BackupSchedules: f.BackupSchedules, CheckedAt: f.Now, unknown: unknownSet{}}
	if f.Backup != nil {
		r.Backup = (&backuprecord.Records{Summary: *f.Backup, Schedules: f.BackupSchedules}).Summarize()
	}

	for _, step := range steps {
		step(&r, f)
	}
	return r
}
