package review

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/internal/phrase"
)

// labelPath matches the path of a label of an object, or of a template in the object.
var labelPath = regexp.MustCompile(`^(.*)\.metadata\.labels(?:\.([^.\[]+)|\["([^"]+)"\])$`)

// labelChange is a label's name, with its old and new value as text.
type labelChange struct{ name, old, next string }

// sharedLabel is a label that changes in the same way in several groups.
type sharedLabel struct {
	labelChange
	groups int
	// objects have the label themselves or in a template, and templates counts the latter.
	objects   []Object
	templates int
}

func parseLabelChange(c diff.Change) (_ labelChange, isInTemplate, ok bool) {
	m := labelPath.FindStringSubmatch(c.Path)
	if m == nil {
		return labelChange{}, false, false
	}

	texts := display.Contrast("(none)", c.Old, c.New)
	return labelChange{m[2] + m[3], texts[0], texts[1]}, m[1] != "", display.FitsInline(c.Old, c.New)
}

// findSharedLabels returns the changes of labels that would otherwise be shown more than once.
func (r *Review) findSharedLabels() (shared []*sharedLabel) {
	index := map[labelChange]*sharedLabel{}
	for _, g := range r.Groups {
		isCounted := map[labelChange]bool{}
		for _, c := range g.Changes {
			change, isInTemplate, ok := parseLabelChange(c)
			if !ok {
				continue
			}

			label := index[change]
			if label == nil {
				label = &sharedLabel{labelChange: change}
				index[change] = label
				shared = append(shared, label)
			}

			if isInTemplate {
				label.templates += len(g.Objects)
			}
			if !isCounted[change] {
				isCounted[change] = true
				label.groups++
				label.objects = append(label.objects, g.Objects...)
			}
		}
	}
	return slices.DeleteFunc(shared, func(label *sharedLabel) bool { return label.groups < 2 })
}

func (r *Review) formatSharedLabels() (lines []string) {
	for _, label := range r.findSharedLabels() {
		line := fmt.Sprintf("~ %s: %s → %s, on %d objects", label.name, label.old, label.next, len(label.objects))
		if releases := listReleases(label.objects); releases[0] != "" {
			line += " of " + phrase.JoinFirst(releases, 3)
		}
		if label.templates > 0 {
			line += fmt.Sprintf("; %d of them have it in a template, which replaces their pods", label.templates)
		}
		lines = append(lines, line)
	}
	return lines
}

// formatImages lists the containers' images that change, apart from the pinned images.
func (r *Review) formatImages() (lines []string) {
	type imageChange struct{ old, next string }

	var changes []imageChange
	users := map[imageChange][]string{}
	for _, g := range r.Groups {
		for _, c := range g.Changes {
			old, _ := c.Old.(string)
			next, _ := c.New.(string)
			isPinned := slices.ContainsFunc(r.Pins, func(pin PinChange) bool { return pin.NewRef == next })
			if !strings.HasSuffix(c.Path, ".image") || old == "" || next == "" || isPinned || g.Kind == "Secret" {
				continue
			}

			change := imageChange{old, next}
			if users[change] == nil {
				changes = append(changes, change)
			}
			for _, o := range g.Objects {
				if name := o.nameUser(); !slices.Contains(users[change], name) {
					users[change] = append(users[change], name)
				}
			}
		}
	}

	for _, change := range changes {
		lines = append(lines, fmt.Sprintf("~ %s → %s; in %s", change.old, change.next, phrase.JoinFirst(users[change], 3)))
	}
	return lines
}

// nameUser names an object's release, or else the object.
func (o Object) nameUser() string {
	if o.Release == "" {
		return o.name()
	}
	return o.nameRelease()
}

func (o Object) nameRelease() string {
	if o.Release == "" || o.Environment == "" || strings.HasPrefix(o.Environment, o.Release) {
		return o.Release
	}
	return o.Environment + ": " + o.Release
}

func listReleases(objects []Object) (releases []string) {
	for _, o := range objects {
		if !slices.Contains(releases, o.Release) {
			releases = append(releases, o.Release)
		}
	}
	return releases
}

// shownGroup is a group as the formats show it.
type shownGroup struct {
	Group
	// release is the heading that the group belongs under. Heading is set in the first group
	// of each run with the same release.
	release string
	Heading string
}

// arrangeGroups returns the groups without the shared labels. The risky groups come first, and
// the groups of each release stay together.
func (r *Review) arrangeGroups() (shown []shownGroup) {
	isShared := map[labelChange]bool{}
	for _, label := range r.findSharedLabels() {
		isShared[label.labelChange] = true
	}

	for _, g := range r.Groups {
		remaining := slices.DeleteFunc(slices.Clone(g.Changes), func(c diff.Change) bool {
			change, _, ok := parseLabelChange(c)
			return ok && isShared[change]
		})
		if len(remaining) == 0 && g.Action == Changed && !g.Risky {
			continue
		}

		if len(remaining) > 0 {
			g.Changes = remaining
		}
		shown = append(shown, shownGroup{Group: g, release: phrase.JoinFirst(listReleases(g.Objects), 3)})
	}

	slices.SortStableFunc(shown, func(a, b shownGroup) int {
		return cmp.Or(rankGroup(a.Group)-rankGroup(b.Group), strings.Compare(a.release, b.release))
	})

	previous := ""
	for i, g := range shown {
		if g.release != previous {
			shown[i].Heading = cmp.Or(g.release, "other objects")
		}
		previous = g.release
	}
	return shown
}

func rankGroup(g Group) int {
	if g.Risky {
		return 0
	}
	return 1
}
