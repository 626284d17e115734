package status

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/writ-dev/writ/cluster/backuprecord"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cmd/writ/internal/view/members"
	"github.com/writ-dev/writ/internal/phrase"
)

// Print writes the servers' table, the findings and, as the last line, the verdict.
func (r Report) Print(out io.Writer) error {
	if err := members.Print(out, r.ServerStatus); err != nil {
		return err
	}
	w := bufio.NewWriter(out)
	printNodeCount(w, r.Nodes)
	if b := r.Backup; b != nil {
		fmt.Fprintf(w, "last backup: %s; with volumes: %s\n", r.formatAge(b.Objects), r.formatAge(b.Volumes))
	}
	for _, s := range r.BackupSchedules {
		fmt.Fprintf(w, "schedule %s, %s: last success %s; due %s\n", backuprecord.ID(s), health.CleanText(backuprecord.Describe(s)), r.formatAge(s.LastSuccess), s.Due.UTC().Format(time.RFC3339))
	}
	if r.OtherAlerts > 0 {
		fmt.Fprintf(w, "%s firing below critical severity; see 'writ get alerts -A'\n", phrase.Count(r.OtherAlerts, "alert"))
	}
	printUnusedClaims(w, r.UnusedClaims)
	printFindings(w, r.Findings)
	return w.Flush()
}

// printNodeCount prints nothing if the nodes were not read.
func printNodeCount(w io.Writer, nodes []health.Node) {
	if nodes == nil {
		return
	}

	ready := 0
	for _, n := range nodes {
		if n.Ready {
			ready++
		}
	}
	fmt.Fprintf(w, "%d of %d nodes ready\n", ready, len(nodes))
}

func printFindings(w io.Writer, r health.Findings) {
	if len(r.Problems) > 0 {
		fmt.Fprintln(w, "\nProblems:")
	}
	for _, p := range r.Problems {
		fmt.Fprintf(w, "  %s: %s\n    fix: %s\n", p.Subject, p.Cause, p.Remedy)
	}
	printOmitted(w, r.OmittedProblems)
	if len(r.Unchecked) > 0 {
		fmt.Fprintln(w, "\nNot checked:")
	}
	for _, u := range r.Unchecked {
		fmt.Fprintf(w, "  %s: %s\n", u.Subject, u.Reason)
	}
	printOmitted(w, r.OmittedUnchecked)
	fmt.Fprintf(w, "\n%s\n", DescribeVerdict(r))
}

func printOmitted(w io.Writer, count int) {
	if count > 0 {
		fmt.Fprintf(w, "  and %d more, beyond the first %d of their kind\n", count, health.MaxPerArea)
	}
}

func (r Report) formatAge(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return duration.HumanDuration(max(r.CheckedAt.Sub(t), 0)) + " ago"
}

// DescribeVerdict says whether the cluster is healthy, is not, or cannot be told to be.
func DescribeVerdict(r health.Findings) string {
	if r.Healthy {
		return "the cluster is healthy"
	}
	verdict, counts := "the cluster's health is unknown", []string{"no problem found"}
	if len(r.Problems) > 0 {
		verdict, counts[0] = "the cluster is not healthy", phrase.Count(len(r.Problems)+r.OmittedProblems, "problem")
	}
	if len(r.Unchecked) > 0 {
		counts = append(counts, phrase.Count(len(r.Unchecked)+r.OmittedUnchecked, "check")+" not made")
	}
	return verdict + ": " + strings.Join(counts, ", ")
}

// Check returns an error without a quorum and, if strict, unless the cluster is healthy.
func (r Report) Check(strict bool) error {
	if err := r.CheckQuorum(); err != nil {
		return err
	}
	return checkStrictly(r.Findings, strict)
}

func checkStrictly(r health.Findings, strict bool) error {
	if !strict || r.Healthy {
		return nil
	}
	return errors.New(DescribeVerdict(r))
}
