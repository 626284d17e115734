package health

import (
	"slices"
	"strings"
)

// unknownSet has, by code, the subjects for which a check has no result.
type unknownSet map[string]map[string]bool

// anySubject stands for all subjects of a check.
var anySubject = subject{text: "*"}

// dependentAreas lists the further areas whose checks use the facts of an area.
var dependentAreas = map[Area][]Area{
	Nodes:   {Certificates, Clocks, Volumes},
	Volumes: {Backups},
}

func checkUnread(r *Report, f Facts) {
	for _, u := range f.Unread {
		if f.Servers.Quorum {
			r.AddUnchecked(u.Area, u.Subject, u.Reason)
		} else {
			r.addConsequence(u.Area, u.Subject, u.Reason)
		}

		for _, c := range checks {
			if c.Area == u.Area || slices.Contains(dependentAreas[u.Area], c.Area) {
				r.markUnknown(anySubject, c.Code)
			}
		}
	}

	if !f.Servers.Quorum {
		r.markUnknown(anySubject, CheckUnknown)
	}
}

func (r *Report) markUnknown(about subject, codes ...string) {
	for _, code := range codes {
		if r.unknown[code] == nil {
			r.unknown[code] = map[string]bool{}
		}
		r.unknown[code][CleanText(about.text)] = true
	}
}

// IsUnknown reports whether [Evaluate] could not run a check for a subject. An earlier
// problem may then still be there.
func (r *Report) IsUnknown(code, about string) bool {
	for part := range strings.SplitSeq(about, subjectSeparator) {
		if r.unknown[code][part] {
			return true
		}
	}
	return r.unknown[code][about] || r.unknown[code][anySubject.text]
}

// IsComplete reports whether [Evaluate] could run a check for all subjects.
func (r *Report) IsComplete(code string) bool { return len(r.unknown[code]) == 0 }

// ListUnexplained returns, with the code CheckUnknown, the checks that [Evaluate] could
// not make for a reason that is no problem of its own.
func (r *Report) ListUnexplained() []Problem {
	var found Findings
	for _, u := range r.Unchecked {
		if !u.isConsequence {
			found.report(CheckUnknown, subject{text: u.Subject}, "not checked: "+u.Reason, "run 'writ status'")
		}
	}
	return found.Problems
}
