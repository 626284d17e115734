package changes

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// Commit is one step of a sequence.
type Commit struct {
	// Edits names what has changed since the commit before.
	Edits   []string
	Project Project
	// IsRollback restores Project, the last version that succeeded, from the history.
	IsRollback bool
	// KillAfter, if not zero, is the number of writes after which the first client is killed.
	KillAfter int
	// InterruptAfter, if not zero, is the number of writes after which its user presses Ctrl-C.
	InterruptAfter int
	// IsAbandoned says that nobody resumes the killed or interrupted apply.
	IsAbandoned bool
	// IsOvertaken says that the next commit is applied while this apply may still run. Such a
	// commit also counts as abandoned.
	IsOvertaken bool
}

// has reports whether a commit has an edit of a kind.
func (c Commit) has(kind string) bool {
	return slices.ContainsFunc(c.Edits, func(edit string) bool { return strings.HasPrefix(edit, kind+" of ") })
}

// hasOnly reports whether a commit has one edit, of a kind. Its apply may be killed and resumed.
func (c Commit) hasOnly(kind string) bool {
	changes := slices.DeleteFunc(slices.Clone(c.Edits), func(edit string) bool { return edit == editKill || edit == editInterrupt })
	return len(changes) == 1 && c.has(kind)
}

// The entries of Commit.Edits that are not changes of one app.
const (
	editFix           = "fix"
	editRevert        = "revert"
	editRollback      = "rollback"
	editKill          = "kill"
	editInterrupt     = "interrupt"
	editOvertake      = "overtake"
	editRenameProject = "rename project"
)

// Generator makes sequences. The zero value leaves out the edits that not every test can run.
type Generator struct {
	// HasRows gives the first app an instance with data in every version.
	HasRows bool
	// HasRivals adds the applies that another apply overtakes, and those that Ctrl-C interrupts.
	HasRivals bool
	// HasPartners gives some projects a Partner.
	HasPartners bool
}

// ListEditKinds returns every name that Commit.Edits can have.
func (g Generator) ListEditKinds() []string {
	names := []string{editFix, editRevert, editRollback, editKill, editRenameProject}
	if g.HasRivals {
		names = append(names, editInterrupt, editOvertake)
	}

	for _, kind := range allEditKinds {
		if kind.name != editPartnerPort || g.HasPartners {
			names = append(names, kind.name)
		}
	}
	return names
}

var allEditKinds = slices.Concat(editKinds, instanceEditKinds)

// Sequence is a first version of a project, and the commits that follow it.
type Sequence []Commit

// Generate returns the sequence of a seed, with a number of commits after the first.
func (g Generator) Generate(seed uint64, commits int) Sequence {
	e := &editor{Generator: g, Project: &Project{}, random: rand.New(rand.NewPCG(seed, 0))}
	e.IsChart = seed/4%2 == 1 // the model chooses its target and its driver by the lower bits
	e.favorsInstances = e.isLikely(2)
	e.buildFirstVersion()

	good := e.Clone()
	sequence := Sequence{{Project: good}}
	for range commits {
		last := sequence[len(sequence)-1]
		commit := e.buildCommit(good, last.Project.IsBroken() || last.IsAbandoned)
		sequence = append(sequence, commit)

		if !commit.Project.IsBroken() && !commit.IsAbandoned {
			good = commit.Project
		}
	}
	return sequence
}

// partnerID is above the serial numbers.
const partnerID = 9000

func (e *editor) buildFirstVersion() {
	e.addApp().Route = "route"
	for range 1 + e.random.IntN(2) {
		caller := e.random.IntN(len(e.Apps))
		provider := e.addApp()
		provider.IsRecreated = e.isLikely(20)
		provider.HasNumericTarget = e.isLikely(10)

		e.Apps[caller].Calls = append(e.Apps[caller].Calls, e.buildCall(provider.ID))
	}

	if e.HasRows || e.favorsInstances {
		e.Apps[0].Instance = e.buildInstanceWithData()
	}
	for i := range e.Apps {
		if e.isLikely(6) {
			e.addInstance(&e.Apps[i])
		}
		if e.isLikely(8) {
			e.addCanary(&e.Apps[i])
		}
		e.Apps[i].HasAutoscaler = e.isLikely(3)
	}

	if e.HasPartners && e.isLikely(2) {
		e.Partner = &App{ID: partnerID, Name: "partner", Selector: "partner", Service: "partner", Replicas: 1, Port: 80, ContainerPort: 8080}
	}
	if e.IsChart {
		e.Apps[0].Instance.IsBound = false // a variable would restart the pods that Helm has started
	}
}

func (e *editor) buildCommit(good Project, followsFailure bool) (commit Commit) {
	switch choice := e.random.IntN(3); {
	case !followsFailure && e.isLikely(20):
		return e.renameProject()
	case !followsFailure:
		commit.Edits = e.makeEdits(1 + e.random.IntN(2))
	case choice == 0:
		for _, app := range e.listCallers() {
			app.IsBroken = false
			app.Instance.IsBroken = false
		}
		commit.Edits = append([]string{editFix}, e.makeEdits(e.random.IntN(2))...)
	case choice == 1:
		*e.Project = good.Clone()
		commit.Edits = []string{editRevert}
	default:
		*e.Project = good.Clone()
		commit.Edits = []string{editRollback}
		commit.IsRollback = true
	}

	if e.isLikely(4) {
		commit.Edits = append(commit.Edits, editKill)
		commit.KillAfter = 1 + e.random.IntN(4)
		commit.IsAbandoned = e.isLikely(2)
	} else if e.HasRivals && e.isLikely(8) {
		commit.Edits = append(commit.Edits, editOvertake)
		commit.IsOvertaken = true
		commit.IsAbandoned = true
	} else if e.HasRivals && e.isLikely(5) {
		commit.Edits = append(commit.Edits, editInterrupt)
		commit.InterruptAfter = 1 + e.random.IntN(4)
		commit.IsAbandoned = e.isLikely(2)
	}
	commit.Project = e.Clone()
	return commit
}

// renameProject returns a commit without other edits, as the manual asks.
func (e *editor) renameProject() Commit {
	e.Name = e.name("project")
	commit := Commit{Edits: []string{editRenameProject}, Project: e.Clone()}
	if e.isLikely(3) {
		commit.Edits = append(commit.Edits, editKill)
		commit.KillAfter = 1 + e.random.IntN(2)
	}
	return commit
}

func (e *editor) makeEdits(count int) (names []string) {
	for len(names) < count {
		kinds := allEditKinds
		if e.favorsInstances && !e.isLikely(5) {
			kinds = instanceEditKinds
		}

		kind := kinds[e.random.IntN(len(kinds))]
		app := &e.Apps[e.random.IntN(len(e.Apps))]
		id := app.ID

		e.serial++
		if kind.run(e, app) {
			names = append(names, fmt.Sprintf("%s of %d", kind.name, id))
		}
	}

	// A change that fails is the hardest test of what the old pods keep.
	if count > 0 && e.isLikely(6) {
		app := &e.Apps[e.random.IntN(len(e.Apps))]
		app.IsBroken = true
		names = append(names, fmt.Sprint("break app of ", app.ID))
	}
	return names
}

// CountEdits adds the kinds of edits in s to counts.
func (s Sequence) CountEdits(counts map[string]int) {
	for _, commit := range s {
		for _, edit := range commit.Edits {
			kind, _, _ := strings.Cut(edit, " of ")
			counts[kind]++
		}
	}
}

// Shorten returns a part of s for which fails is still true, and from which no commit can be removed.
func (s Sequence) Shorten(fails func(Sequence) bool) Sequence {
	for i := len(s) - 1; i >= 0 && len(s) > 1; i-- {
		shorter := slices.Delete(slices.Clone(s), i, i+1)
		if first := shorter[0]; first.IsRollback || first.IsAbandoned || first.Project.IsBroken() {
			continue
		}

		if i > 0 && i < len(shorter) && shorter[i].Project.Name != shorter[i-1].Project.Name {
			continue // the rename of the project would have other edits
		}

		shorter.updateRollbacks()
		if fails(shorter) {
			s = shorter
		}
	}
	return s
}

// updateRollbacks gives each rollback the last version that succeeds before it.
func (s Sequence) updateRollbacks() {
	good := s[0].Project
	for i, commit := range s {
		if commit.IsRollback {
			s[i].Project = good
		} else if !commit.Project.IsBroken() && !commit.IsAbandoned {
			good = commit.Project
		}
	}
}

// String lists the commits with their apps.
func (s Sequence) String() string {
	var text strings.Builder
	for i, commit := range s {
		fmt.Fprintf(&text, "%d. %s (stopped after %d writes, abandoned: %t)\n", i, strings.Join(commit.Edits, ", "), commit.KillAfter+commit.InterruptAfter, commit.IsAbandoned)
		for _, app := range commit.Project.listCallers() {
			fmt.Fprintf(&text, "     %v\n", *app)
		}
	}
	return text.String()
}
