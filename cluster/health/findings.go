package health

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"k8s.io/apimachinery/pkg/util/duration"
)

const (
	// MaxPerArea bounds the problems of an area in a concluded report, and its unchecked items.
	MaxPerArea = 20
	// maxText bounds the characters of a cause.
	maxText = 500
	// subjectSeparator joins the two subjects of a problem that is between them.
	subjectSeparator = " and "
)

// Problem is something that needs an operator.
type Problem struct {
	Area Area `json:"area"`
	// Code is stable, for monitoring.
	Code    string `json:"code"`
	Subject string `json:"subject"`
	Cause   string `json:"cause"`
	Remedy  string `json:"remedy"`
	// Namespace, Workload (as "Kind/name") and Node are set if the subject has them.
	Namespace string `json:"namespace,omitempty"`
	Workload  string `json:"workload,omitempty"`
	Node      string `json:"node,omitempty"`
}

// Concerns reports whether a problem has a subject, alone or with another.
func (p Problem) Concerns(about string) bool {
	return slices.Contains(strings.Split(p.Subject, subjectSeparator), about)
}

// Unchecked is a check that could not be made.
type Unchecked struct {
	Area    Area   `json:"area"`
	Subject string `json:"subject"`
	Reason  string `json:"reason"`
	// isConsequence says that the reason is reported as a Problem.
	isConsequence bool
}

// Findings are the problems of a cluster, and the verdict on it.
type Findings struct {
	// Healthy is true if there is no problem and nothing unchecked.
	Healthy   bool        `json:"healthy"`
	Problems  []Problem   `json:"problems"`
	Unchecked []Unchecked `json:"unchecked"`
	// OmittedProblems counts the problems beyond the limit of their area.
	OmittedProblems int `json:"omittedProblems"`
	// OmittedUnchecked counts the entries of Unchecked beyond the limit of their area.
	OmittedUnchecked int `json:"omittedUnchecked"`
}

// subject is what a problem is about.
type subject struct{ text, namespace, workload, node string }

var wholeCluster = subject{text: "cluster"}

func nameObject(kind, namespace, name string) subject {
	return subject{text: kind + " " + namespace + "/" + name, namespace: namespace}
}

func nameWorkload(kind, namespace, name string) subject {
	about := nameObject(kind, namespace, name)
	about.workload = kind + "/" + name
	return about
}

// report adds a problem that one of ListChecks has found.
func (f *Findings) report(code string, about subject, cause, remedy string) {
	f.addProblemOf(findArea(code), code, about, cause, remedy)
}

// AddProblem adds a problem that a check outside this package has found.
func (f *Findings) AddProblem(area Area, code, about, cause, remedy string) {
	f.addProblemOf(area, code, subject{text: about}, cause, remedy)
}

func (f *Findings) addProblemOf(area Area, code string, about subject, cause, remedy string) {
	f.Problems = append(f.Problems, Problem{
		Area: area, Code: code, Subject: CleanText(about.text), Cause: CleanText(cause), Remedy: CleanText(remedy),
		Namespace: about.namespace, Workload: CleanText(about.workload), Node: about.node,
	})
}

// AddUnchecked adds a check that could not be made.
func (f *Findings) AddUnchecked(area Area, about, reason string) {
	f.Unchecked = append(f.Unchecked, Unchecked{Area: area, Subject: CleanText(about), Reason: CleanText(reason)})
}

// addConsequence adds a check that a reported problem has prevented.
func (f *Findings) addConsequence(area Area, about, reason string) {
	f.AddUnchecked(area, about, reason)
	f.Unchecked[len(f.Unchecked)-1].isConsequence = true
}

// Merge adds the findings of other that f lacks. other must not be concluded.
func (f *Findings) Merge(other Findings) {
	before := *f
	for _, p := range other.Problems {
		isKnown := slices.ContainsFunc(before.Problems, func(known Problem) bool { return known.Code == p.Code && known.Subject == p.Subject })
		if !isKnown {
			f.Problems = append(f.Problems, p)
		}
	}

	for _, u := range other.Unchecked {
		isKnown := slices.ContainsFunc(before.Unchecked, func(known Unchecked) bool { return known.Subject == u.Subject })
		if !isKnown {
			f.Unchecked = append(f.Unchecked, u)
		}
	}
}

// Conclude sets the verdict, and sorts and limits the findings. It may be repeated.
func (f *Findings) Conclude() {
	f.Healthy = len(f.Problems) == 0 && len(f.Unchecked) == 0
	f.OmittedProblems += limitPerArea(&f.Problems, func(p Problem) Area { return p.Area })
	f.OmittedUnchecked += limitPerArea(&f.Unchecked, func(u Unchecked) Area { return u.Area })
}

// limitPerArea sorts findings by area, and keeps the first MaxPerArea of each. An area
// that only a newer server knows comes first.
func limitPerArea[T any](all *[]T, getArea func(T) Area) (omitted int) {
	slices.SortStableFunc(*all, func(a, b T) int { return slices.Index(areas, getArea(a)) - slices.Index(areas, getArea(b)) })

	kept := []T{}
	counts := map[Area]int{}
	for _, finding := range *all {
		counts[getArea(finding)]++
		if counts[getArea(finding)] <= MaxPerArea {
			kept = append(kept, finding)
		}
	}

	omitted = len(*all) - len(kept)
	*all = kept
	return omitted
}

// CleanText makes one bounded line of text that a tenant or a node may have written.
func CleanText(text string) string {
	words := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) })
	text = strings.ToValidUTF8(strings.Join(words, " "), "\uFFFD")

	if short := fmt.Sprintf("%.*s", maxText, text); short != text {
		return short + "..."
	}
	return text
}

func formatDuration(d time.Duration) string { return duration.HumanDuration(max(d, 0)) }
