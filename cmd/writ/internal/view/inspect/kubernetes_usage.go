package inspect

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/view/liveaccess"
)

// ObservedAccess is a declared port on Kubernetes. Only its connections are counted.
type ObservedAccess struct {
	api.AccessCount
	// Verdict is the result of all live policies together.
	Verdict access.Verdict `json:"verdict"`
	// Reason explains any verdict other than "allowed".
	Reason string `json:"reason,omitempty"`
	// State is as in DependencyUsage. Connections is a lower bound.
	State    string          `json:"state"`
	Coverage access.Coverage `json:"coverage"`
}

// ListObservedAccess returns the output of writ get access on Kubernetes, and its notes.
func ListObservedAccess(s *liveaccess.State) ([]ObservedAccess, []string) {
	rows := map[string]ObservedAccess{}
	for _, d := range s.Dependencies {
		byTarget := map[string][]access.Connection{}
		for _, c := range d.Connections {
			target := liveaccess.FormatTarget(c)
			byTarget[target] = append(byTarget[target], c)
		}

		for target, connections := range byTarget {
			use := s.MeasureUse(d, connections)
			row := ObservedAccess{State: use.State, Coverage: s.FindCoverage(d.Namespace),
				Namespace: d.Namespace, Consumer: d.Consumer, Target: target, Declared: true,
				External: connections[0].External != "", Connections: uint64(max(0, use.Answered))}
			row.Verdict, row.Reason = liveaccess.SummarizeVerdicts(connections)
			rows[d.Namespace+" "+d.Consumer+" "+target] = row
		}
	}

	list := []ObservedAccess{}
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		list = append(list, rows[key])
	}
	return list, slices.Concat(listAccessNotes(s, nil), s.DescribeCoverage(listNamespaces(s)))
}

// PrintObservedAccess prints a table.
func PrintObservedAccess(w io.Writer, list []ObservedAccess, withNamespaces bool) error {
	table := tabwriter.NewWriter(w, 0, 8, 3, ' ', 0)
	fmt.Fprintln(table, "CONSUMER\tTARGET\tCONNECTIONS\tPOLICIES")
	for _, row := range list {
		consumer := row.Consumer
		if withNamespaces {
			consumer = row.Namespace + "/" + consumer
		}

		count := fmt.Sprint(row.Connections)
		if row.Connections == 0 && (row.State == liveaccess.Unknown || !row.Coverage.IsComplete()) {
			count = liveaccess.Unknown
		}

		verdict := strings.TrimSuffix(string(row.Verdict)+": "+row.Reason, ": ")
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", terminal.Sanitize(consumer), terminal.Sanitize(row.Target), count, terminal.Sanitize(verdict))
	}
	return table.Flush()
}

// listAccessNotes says what a list lacks, and why some of the Dependencies are not allowed.
func listAccessNotes(s *liveaccess.State, dependencies []liveaccess.Dependency) []string {
	notes := append([]string{liveaccess.NoteEnforcement}, s.Notes...)
	if s.HasCallers() {
		notes = append(notes, "kubernetes.callers and the scrapes of Monitors are not listed; see 'writ graph --live'")
	}
	for _, u := range s.Unenforced {
		notes = append(notes, u.Describe())
	}
	for _, d := range dependencies {
		if verdict, reason := liveaccess.SummarizeVerdicts(d.Connections); verdict != access.Allow {
			notes = append(notes, fmt.Sprintf("Dependency %s/%s is %s: %s", d.Namespace, d.Name, verdict, reason))
		}
	}
	return notes
}

// listNamespaces returns the namespaces that have Dependencies, or the one that was read.
func listNamespaces(s *liveaccess.State) (namespaces []string) {
	if s.Namespace != "" {
		return []string{s.Namespace}
	}
	for _, d := range s.Dependencies {
		namespaces = append(namespaces, d.Namespace)
	}
	return slices.Compact(namespaces)
}

// BuildObservedUsage returns the output of writ get usage on Kubernetes.
func BuildObservedUsage(s *liveaccess.State) Usage {
	u := Usage{Unanswered: map[string]string{}, Dependencies: []DependencyUsage{}, Consumers: []ConsumerUsage{}}
	namespaces := listNamespaces(s)
	u.Notes = slices.Concat(listAccessNotes(s, nil), []string{"bytes and resources are not counted on Kubernetes"}, s.DescribeCoverage(namespaces))

	for _, namespace := range namespaces {
		c := s.FindCoverage(namespace)
		u.Coverage = append(u.Coverage, c)
		if c.Since.After(u.Since) {
			u.Since = c.Since
		}
		for _, node := range c.UnobservedNodes {
			u.Unanswered[node] = "no observer reports from it"
		}
	}

	for _, d := range s.Dependencies {
		use := s.MeasureUse(d, d.Connections)
		u.Dependencies = append(u.Dependencies, DependencyUsage{
			Namespace: d.Namespace, Name: d.Name, Chain: []string{d.Namespace + "/" + d.Consumer}, Target: formatTargets(d),
			State: use.State, Since: use.Since, Connections: uint64(max(0, use.Answered)), LastUsed: use.Last,
		})
	}
	return u
}

func formatTargets(d liveaccess.Dependency) string {
	if first := d.Connections[0]; first.External == "" {
		return first.Service.Namespace + "/" + first.Service.Name
	}

	var targets []string
	for _, c := range d.Connections {
		targets = append(targets, liveaccess.FormatTarget(c))
	}
	return strings.Join(targets, ",")
}

// PrintObserved prints a result of BuildObservedUsage. Names in namespace are printed without it.
func (u Usage) PrintObserved(w io.Writer, namespace string, now time.Time) error {
	shorten := func(name string) string { return terminal.Sanitize(strings.TrimPrefix(name, namespace+"/")) }

	table := tabwriter.NewWriter(w, 0, 8, 3, ' ', 0)
	fmt.Fprintln(table, "CONSUMER\tDEPENDENCY\tTARGET\tCONNECTIONS\tSTATE")
	for _, d := range u.Dependencies {
		count := "-"
		if d.Connections > 0 {
			count = fmt.Sprint(d.Connections)
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", shorten(d.Chain[0]), d.Name, shorten(d.Target), count, d.describeState(now))
	}
	return table.Flush()
}
