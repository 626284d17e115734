package ui

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/backuprecord"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cmd/writ/internal/view/status"
	"github.com/writ-dev/writ/internal/phrase"
)

// buildClusterPage shows the report of writ status.
func (s *server) buildClusterPage() page {
	newSection := func(title string, show func(health.Report) view) section {
		read := func(ctx context.Context, _ request) (view, error) {
			report, err := s.health.get(ctx, s.checkHealth)
			return show(report).limitRows(maxRows), err
		}
		return section{ID: strings.ToLower(title), Title: title, read: read}
	}

	p := page{Title: "Cluster", Sections: []section{newSection("Health", showFindings)}}
	if s.Kubernetes {
		p.Sections = append(p.Sections, newSection("Nodes", showNodes))
		return p
	}

	p.Sections = append(p.Sections, newSection("Servers", showServers), newSection("Nodes", showNodes),
		newSection("Volumes", showVolumes), newSection("Backups", showBackups))
	return p
}

func (s *server) checkHealth(ctx context.Context) (health.Report, error) {
	if !s.Kubernetes {
		report, err := status.CheckWrit(ctx, s.Direct)
		return report.Report, err
	}

	report, err := status.CheckKubernetes(ctx, s.Direct, s.Namespace, s.Home)
	if err != nil {
		return health.Report{}, err
	}
	return health.Report{Findings: report.Findings, Nodes: report.Nodes}, nil
}

func showFindings(r health.Report) view {
	verdict := cell{Text: "Unknown", Class: toneUnknown}
	if r.Healthy {
		verdict = cell{Text: "Healthy", Class: toneGood}
	} else if len(r.Problems) > 0 {
		verdict = cell{Text: "Not healthy", Class: toneBad}
	}

	var v view
	v.addRow(verdict, cell{}, cell{Text: status.DescribeVerdict(r.Findings)})
	for _, p := range r.Problems {
		about := cell{Text: p.Subject}
		if p.Workload != "" {
			about.Link = linkNode(p.Namespace + "/" + p.Workload).Link
		}
		v.addRow(cell{Text: p.Code, Class: toneBad}, about, cell{Text: p.Cause, Detail: "Fix: " + p.Remedy})
	}
	for _, u := range r.Unchecked {
		v.addRow(cell{Text: "Not checked", Class: toneUnknown}, cell{Text: u.Subject}, cell{Text: u.Reason})
	}

	if omitted := r.OmittedProblems + r.OmittedUnchecked; omitted > 0 {
		v.addNote("%d more are beyond the first %d of their kind.", omitted, health.MaxPerArea)
	}
	if r.OtherAlerts > 0 {
		v.addNote("The page Workloads lists %s below critical severity.", phrase.Count(r.OtherAlerts, "alert"))
	}
	return v
}

// describeSubject lists the codes of a subject's problems. Without any, it is OK only if
// all checks of its area were made and are listed.
func describeSubject(r health.Report, area health.Area, subject string) cell {
	var codes []string
	listed := 0
	for _, p := range r.Problems {
		if p.Concerns(subject) && !slices.Contains(codes, p.Code) {
			codes = append(codes, p.Code)
		}
		if p.Area == area {
			listed++
		}
	}

	isIncomplete := slices.ContainsFunc(r.Unchecked, func(u health.Unchecked) bool { return u.Area == area })
	switch {
	case len(codes) > 0:
		return cell{Text: strings.Join(codes, ", "), Class: toneBad}
	case isIncomplete || listed == health.MaxPerArea:
		return cell{Text: "No problem listed", Class: toneUnknown}
	}
	return cell{Text: "OK", Class: toneGood}
}

// explainAbsence is the view of a part of the report that could not be read.
func explainAbsence(r health.Report, area health.Area) view {
	for _, u := range r.Unchecked {
		if u.Area == area {
			return view{Error: u.Reason}
		}
	}
	return view{Error: "the server did not report them"}
}

func formatFreeSpace(d *api.DiskSpace) cell {
	if d == nil || d.Path == "" || d.Error != "" {
		return cell{Text: "Unknown", Class: "dim"}
	}
	return cell{Text: fmt.Sprintf("%.1f GiB", float64(d.FreeBytes)/(1<<30))}
}

func showServers(r health.Report) view {
	v := view{Head: []string{"Server", "State", "Role", "Version", "Lag", "Free disk"}}
	v.addNote("%d of %d voters are reachable.", r.ReachableVoters, r.Voters)

	for _, m := range r.Members {
		var lag cell
		if m.Error == "" {
			lag.Text = fmt.Sprint(m.Lag)
		}
		state := describeSubject(r, health.Servers, "server "+m.Address)
		v.addRow(cell{Text: m.Address, Detail: m.ID}, state, cell{Text: m.Role}, cell{Text: m.Version}, lag, formatFreeSpace(m.Disk))
	}
	return v
}

func showNodes(r health.Report) view {
	if r.Nodes == nil {
		return explainAbsence(r, health.Nodes)
	}

	v := view{Head: []string{"Node", "State", "Version", "Free disk", "Free for volumes"}, Empty: "There are no nodes."}
	for _, n := range r.Nodes {
		agent := cmp.Or(n.Agent, new(api.NodeHealth))
		state := describeSubject(r, health.Nodes, "node "+n.Name)
		v.addRow(cell{Text: n.Name}, state, cell{Text: n.Version}, formatFreeSpace(&agent.Disk), formatFreeSpace(&agent.VolumeDisk))
	}
	return v
}

func showVolumes(r health.Report) view {
	if r.Volumes == nil {
		return explainAbsence(r, health.Volumes)
	}

	v := view{Head: []string{"Volume", "State", "Phase", "Node"}, Empty: "There are no volumes."}
	for _, volume := range r.Volumes {
		state := describeSubject(r, health.Volumes, volume.Subject)
		if state.Class == toneGood && !volume.Present {
			state = cell{Text: "Data not seen", Class: toneUnknown}
		}
		v.addRow(cell{Text: volume.Subject, Detail: volume.Name}, state, cell{Text: string(volume.Phase)}, cell{Text: volume.Node})
	}
	return v
}

func showBackups(r health.Report) view {
	b := r.Backup
	if b == nil {
		return explainAbsence(r, health.Backups)
	}

	never := cell{Text: "Never", Class: "dim"}
	next := cell{Text: "Not scheduled", Class: "dim"}
	if !b.Next.IsZero() {
		next.Text = b.Next.UTC().Format(time.DateTime) + " UTC"
	}

	v := view{Head: []string{"Backups", "State", "Last", "Last with volumes", "Next"}}
	v.addRow(cell{Text: "Any destination"}, describeSubject(r, health.Backups, "backup"), cmp.Or(formatAge(b.Objects), never), cmp.Or(formatAge(b.Volumes), never), next)

	for _, s := range r.BackupSchedules {
		subject := health.CleanText(backuprecord.Describe(s))
		last := cmp.Or(formatAge(s.LastSuccess), never)
		lastWithVolumes := never
		if s.Volumes {
			lastWithVolumes = last
		}

		due := cell{Text: s.Due.UTC().Format(time.DateTime) + " UTC", Detail: s.Schedule}
		v.addRow(cell{Text: subject, Detail: backuprecord.ID(s)}, describeSubject(r, health.Backups, subject), last, lastWithVolumes, due)
	}
	return v
}
