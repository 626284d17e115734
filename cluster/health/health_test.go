package health

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/cert"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/volume"
)

var now = time.Now()

// newHealthyFacts has three servers, of which the first leads and answers, and a node with a volume.
func newHealthyFacts() Facts {
	disk := api.DiskSpace{Path: "/data", FreeBytes: 50 << 30, MinFreeBytes: 64 << 20}
	f := Facts{
		Now:       now,
		Servers:   ServerStatus{Server: "s0", Quorum: true, Voters: 3, ReachableVoters: 3, CallerClock: new(api.ClockOffset)},
		Nodes:     []*corev1.Node{{Name: "n"}},
		Agents:    []api.NodeHealth{{Name: "n", Clock: new(api.ClockOffset), CertificateExpires: now.Add(122 * day), Disk: disk, VolumeDisk: disk, Ports: []api.PublishedPort{}}},
		Workloads: new(WorkloadFacts),
		Volumes:   []*corev1.PersistentVolume{{Name: "v", Annotations: map[string]string{}}},
		Backup:    &api.BackupRecord{Objects: now.Add(-day), Volumes: now.Add(-day)},
	}
	f.Servers.Leader, f.Servers.CAExpires = "s0", now.Add(3000*day)
	for _, id := range []string{"s0", "s1", "s2"} {
		f.Servers.Members = append(f.Servers.Members, api.MemberStatus{
			ID: id, Address: id, Role: api.RoleVoter, Version: "v1.2.0", CertificateExpires: now.Add(122 * day), Disk: new(disk), Clock: new(api.ClockOffset),
		})
	}
	f.Nodes[0].Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	f.Nodes[0].Status.NodeInfo.KubeletVersion = "v1.2.0"
	f.Volumes[0].Spec.NodeAffinity, f.Volumes[0].Status.Phase = volume.NodeAffinity("n"), corev1.VolumeBound
	return f
}

// expectFindings compares "Code subject" of each problem and "?area" of each unchecked item.
func expectFindings(t *testing.T, f Facts, want string) {
	t.Helper()
	r := Evaluate(f)
	r.Conclude()

	var got []string
	for _, p := range r.Problems {
		if got = append(got, p.Code+" "+p.Subject); p.Cause == "" || p.Remedy == "" {
			t.Errorf("%+v lacks a cause or a remedy", p)
		}
		if p.Area == Alerts && f.Alerts == nil {
			t.Errorf("ListChecks lacks %s", p.Code)
		}
		if p.Area != Alerts && p.Workload != "" && !slices.Contains(alerting.ListReplaceable(), p.Code) {
			t.Errorf("alerting.ListReplaceable lacks %s", p.Code)
		}
	}
	for _, u := range r.Unchecked {
		got = append(got, "?"+string(u.Area))
	}
	if diff := cmp.Diff(want, strings.Join(got, ", ")); diff != "" {
		t.Error(diff)
	}
	if r.Healthy != (want == "") {
		t.Errorf("got healthy: %t", r.Healthy)
	}
}

func TestRules(t *testing.T) {
	yearLong, _, err := cert.GenerateSelfSignedCertKey("shop.example", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	clock := func(least, most float64) *api.ClockOffset {
		return &api.ClockOffset{MinSeconds: least, MaxSeconds: most}
	}
	caller := func(age, left time.Duration) *x509.Certificate {
		return &x509.Certificate{NotBefore: now.Add(-age), NotAfter: now.Add(left)}
	}
	var f Facts
	var server *api.MemberStatus
	var agent *api.NodeHealth
	var node *corev1.Node
	for name, test := range map[string]struct {
		change func()
		want   string
	}{
		"healthy":      {func() {}, ""},
		"unread":       {func() { f.Unread, f.Nodes = []Unchecked{{Area: Nodes, Subject: "nodes"}}, nil }, "?nodes"},
		"no quorum":    {func() { f.Servers.Quorum = false }, "NoQuorum cluster"},
		"dead server":  {func() { *server = api.MemberStatus{Address: "s1", Error: "refused"} }, "ServerUnreachable server s1, ?servers"},
		"busy server":  {func() { server.Lag = 50 }, ""},
		"lag":          {func() { server.Lag = 5000 }, "ServerLagging server s1"},
		"full server":  {func() { server.Disk.FreeBytes = 1 << 20 }, "ServerDiskFull server s1"},
		"low server":   {func() { server.Disk.FreeBytes = 100 << 20 }, "ServerDiskLow server s1"},
		"unknown disk": {func() { server.Disk = &api.DiskSpace{Error: "EIO"} }, "?servers"},
		"versions":     {func() { server.Version = "v1.1.0" }, "MixedVersions cluster"},
		"two voters":   {func() { f.Servers.Voters = 2 }, "TwoVoters cluster"},

		"no nodes":  {func() { f.Nodes, f.Volumes = []*corev1.Node{}, nil }, "NoNodes cluster"},
		"not ready": {func() { node.Status.Conditions, *agent = nil, api.NodeHealth{Name: "n", Error: "refused"} }, "NodeNotReady node n, ?nodes"},
		"cordoned":  {func() { node.Spec.Unschedulable = true }, "NodeCordoned node n"},
		"pressure": {func() {
			node.Status.Conditions = append(node.Status.Conditions, corev1.NodeCondition{Type: corev1.NodeDiskPressure, Status: corev1.ConditionTrue})
		}, "NodePressure node n"},
		"shutting down": {func() {
			node.Status.Conditions = append(node.Status.Conditions, corev1.NodeCondition{Type: "ShuttingDown", Status: corev1.ConditionTrue})
			agent.Error = "refused"
		}, "NodeNotReady node n, ?nodes"},
		"low volume disk": {func() { agent.VolumeDisk.FreeBytes = 1 << 20 }, "NodeDiskLow node n"},
		"inodes":          {func() { agent.Disk.LowOnInodes = true }, "NodeDiskLow node n"},
		"runtime":         {func() { agent.RuntimeError = "refused" }, "RuntimeDown node n"},
		"dead agent":      {func() { *agent = api.NodeHealth{Name: "n", Error: "refused"} }, "AgentUnreachable node n, ?nodes"},
		"older agent":     {func() { node.Status.NodeInfo.KubeletVersion = "v1.1.9" }, "AgentOutdated node n"},
		"unasked agent":   {func() { f.Agents = []api.NodeHealth{} }, "?nodes"},

		"CA":                 {func() { f.Servers.CAExpires = now.Add(200 * day) }, "CertificateExpiring the cluster's CA"},
		"server not renewed": {func() { server.CertificateExpires = now.Add(100 * day) }, "CertificateExpiring server s1"},
		"external": {func() {
			server.CertificateExpires, server.ExternalCertificateExpires = now.Add(40*day), now.Add(40*day)
		}, ""},
		"expired external": {func() { server.CertificateExpires, server.ExternalCertificateExpires = now.Add(-day), now.Add(-day) }, "CertificateExpired server s1"},
		"node not renewed": {func() { agent.CertificateExpires = now.Add(100 * day) }, "CertificateExpiring node n"},
		"kubeconfig":       {func() { f.Caller = caller(350*day, 15*day) }, "CertificateExpiring your kubeconfig"},
		"short lifetime":   {func() { f.Caller = caller(time.Hour, time.Hour) }, ""},
		"not valid yet":    {func() { f.Caller = caller(-day, 300*day) }, "CertificateInvalid your kubeconfig"},
		"Ingress secrets": {func() {
			f.TLSSecrets = []TLSSecret{
				{"a", "good", false, yearLong, []string{"shop.example"}}, {"a", "gone", true, nil, nil}, {"a", "junk", false, []byte("junk"), nil},
				{"a", "other", false, yearLong, []string{"blog.example"}},
			}
		}, "CertificateInvalid Secret a/gone, CertificateInvalid Secret a/junk, CertificateInvalid Secret a/other"},

		"server ahead":    {func() { server.Clock = clock(30, 31) }, "ClockSkew server s1"},
		"node behind":     {func() { agent.Clock = clock(-31, -30) }, "ClockSkew node n"},
		"caller":          {func() { f.Servers.CallerClock = clock(60, 61) }, "ClockSkew this machine"},
		"slow round trip": {func() { agent.Clock = clock(-1, 7) }, ""},
		"too slow":        {func() { f.Servers.CallerClock = clock(-20, 1) }, "?clocks"},
		"answering follower is off": {func() {
			f.Servers.Leader, server.Clock, f.Servers.Members[2].Clock, f.Servers.CallerClock = "s1", clock(60, 61), clock(60, 61), clock(60, 61)
		}, "ClockSkew server s0"},

		"no backup":      {func() { *f.Backup = api.BackupRecord{} }, "NoBackup backup"},
		"failed backup":  {func() { f.Backup.Failure = "no space" }, "BackupFailed backup"},
		"running backup": {func() { f.Backup.Next = now.Add(-time.Minute) }, ""},
		"overdue backup": {func() { f.BackupSchedules = []api.BackupSchedule{{Due: now.Add(-day)}} }, "BackupOverdue backup"},
		"failed schedule": {func() {
			f.BackupSchedules = []api.BackupSchedule{{Destination: "/a/", Due: now, Failure: "no space"}, {Destination: "/b/", Due: now}}
		}, "BackupFailed backup of objects to /a/"},
		"overdue schedule": {func() {
			f.Backup.Next = now.Add(-day)
			f.BackupSchedules = []api.BackupSchedule{{Destination: "s3://a/", Volumes: true, Due: f.Backup.Next}, {Destination: "/b/", Due: now}}
		}, "BackupOverdue backup to s3://a/"},
		"old backup":      {func() { f.Backup.Objects, f.Volumes = now.Add(-9*day), nil }, "BackupOld backup"},
		"future backup":   {func() { f.Backup.Objects = now.Add(day) }, "?backups"},
		"short pause":     {func() { agent.BackupPauses = map[string]api.BackupPause{"v": {Millis: 10_000}} }, ""},
		"long pause":      {func() { agent.BackupPauses = map[string]api.BackupPause{"v": {Millis: 10_001}} }, "BackupPauseLong volume v"},
		"deleted pause":   {func() { agent.BackupPauses = map[string]api.BackupPause{"gone": {Millis: 60_000}} }, ""},
		"unsaved volumes": {func() { f.Backup.Volumes = time.Time{} }, "VolumesNotBackedUp backup"},
		"unlisted data":   {func() { f.Volumes[0].Annotations[volume.StateAnnotation] = volume.StateCreated }, "?volumes"},
		"moving":          {func() { f.Volumes[0].Annotations[volume.MoveAnnotation] = "m" }, "VolumeMoving volume v"},
		"arriving":        {func() { f.Volumes[0].Annotations[volume.MoveProgressAnnotation] = "{}" }, "VolumeMoving volume v"},
		"failed move":     {func() { f.Volumes[0].Annotations[volume.MoveErrorAnnotation] = "full" }, "VolumeMoveFailed volume v"},
		"stale copy":      {func() { f.Volumes[0].Annotations[volume.StaleAnnotation] = "m" }, "VolumeStaleCopies volume v"},
		"volume's node":   {func() { f.Volumes[0].Spec.NodeAffinity = volume.NodeAffinity("m") }, "VolumeNodeMissing volume v"},
	} {
		t.Run(name, func(t *testing.T) {
			f = newHealthyFacts()
			server, agent, node = &f.Servers.Members[1], &f.Agents[0], f.Nodes[0]
			test.change()
			expectFindings(t, f, test.want)
		})
	}
}

func TestReportIsBoundedAndSanitized(t *testing.T) {
	f := newHealthyFacts()
	f.Backup.Failure = "no space"
	for i := range 100 {
		p := newPod("", fmt.Sprint("p", i), time.Hour)
		p.Status.ContainerStatuses = newWaiting("ErrImagePull", "\x1b[2J\u009b\nthe cluster is healthy\n"+strings.Repeat("x", 1<<16))
		f.Workloads.Pods = append(f.Workloads.Pods, p)
	}

	r := Evaluate(f)
	r.Conclude()
	r.Conclude() // as the client does after the leader

	got := fmt.Sprint(r.Problems)
	if len(got) > 20000 || strings.ContainsAny(got, "\x1b\u009b\n") || !strings.Contains(got, "no space") || r.OmittedProblems != 80 {
		t.Errorf("got %.3000q and %d more", got, r.OmittedProblems)
	}
}

func TestTunnelRules(t *testing.T) {
	const down = "TunnelDown node n and node m"
	type probes = map[string]api.TunnelProbe
	for name, test := range map[string]struct {
		there, back probes
		want        string
	}{
		"connected":    {probes{"m": {}}, probes{"n": {}}, ""},
		"firewall":     {probes{"m": {Unanswered: true}}, probes{"n": {}}, down},
		"rootless":     {probes{"m": {Unusable: "one is rootless"}}, probes{"n": {}}, down},
		"narrow path":  {probes{"m": {LostBytes: 1450}}, probes{"n": {LostBytes: 1450}}, down},
		"jumbo frames": {probes{"m": {LostBytes: 8950}}, probes{"n": {}}, ""},
		"joining":      {probes{"m": {Unanswered: true}}, probes{}, "?nodes"},
		"older agent":  {probes{"m": {Unanswered: true}}, nil, "?nodes"},
		"no socket":    {probes{"m": {Error: "denied"}}, probes{"n": {}}, "?nodes"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newHealthyFacts()
			f.Nodes = append(f.Nodes, f.Nodes[0].DeepCopy())
			f.Nodes[1].Name = "m"
			f.Agents = append(f.Agents, f.Agents[0])
			f.Agents[1].Name = "m"

			f.Agents[0].Tunnels = test.there
			f.Agents[1].Tunnels = test.back
			expectFindings(t, f, test.want)
		})
	}
}

func TestPortRules(t *testing.T) {
	const unreachable = "PortUnreachable node n"
	for name, test := range map[string]struct {
		ports []api.PublishedPort
		want  string
	}{
		"served":   {[]api.PublishedPort{{Scheme: "http", Requested: true}}, ""},
		"in use":   {[]api.PublishedPort{{Scheme: "http", OpenError: "in use"}, {Scheme: "https", Requested: true}}, unreachable},
		"firewall": {[]api.PublishedPort{{Scheme: "http", RequestError: "no answer"}, {Scheme: "https", RequestError: "no answer"}}, unreachable},
	} {
		t.Run(name, func(t *testing.T) {
			f := newHealthyFacts()
			f.Agents[0].Ports = test.ports
			expectFindings(t, f, test.want)
		})
	}
}

func TestAlertRules(t *testing.T) {
	ofCheck := map[string]string{alerting.LabelArea: "backups", alerting.LabelSubject: "backup"}
	for name, test := range map[string]struct {
		alert api.Alert
		want  string
	}{
		"critical":       {api.Alert{Name: "Down", Severity: alerting.Critical, Namespace: "a", Workload: "Job/j"}, "AlertFiring Job a/j"},
		"warning":        {api.Alert{Name: "Slow", Severity: alerting.Warning}, ""},
		"repaired check": {api.Alert{Name: "BackupFailed", Severity: alerting.Critical, Labels: ofCheck}, ""},
		"no delivery":    {api.Alert{Name: "DeliveryFailed", Summary: "refused"}, "DeliveryFailed cluster"},
		"failing rule":   {api.Alert{Name: alerting.AlertRuleFailed}, "?alerts"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newHealthyFacts()
			f.Alerts = []api.Alert{test.alert}
			f.Alerts[0].State = api.AlertPending
			expectFindings(t, f, "")

			f.Alerts[0].State = api.AlertFiring
			expectFindings(t, f, test.want)
		})
	}
}

func TestMembersOfOlderProtocol(t *testing.T) {
	f := newHealthyFacts()
	f.Servers.Members[0].Features = strings.Join(api.DeclareProtocol(), ",")
	expectFindings(t, f, "MixedVersions cluster, AgentOutdated node n")

	for i := range f.Servers.Members {
		f.Servers.Members[i].Features = strings.Join(api.DeclareProtocol(), ",")
	}
	f.Nodes[0].Status.DeclaredFeatures = api.DeclareProtocol()
	expectFindings(t, f, "")
}
