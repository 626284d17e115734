package compare

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// comparePolicies returns the changes of the project's policy files, and of their list.
func (c *comparison) comparePolicies() (changes []review.Setting) {
	if c.old.result == nil || c.next.result == nil {
		return nil
	}

	add := func(name, old, next string) {
		if old != next {
			changes = append(changes, review.Setting{Environment: c.namePart(project.Part{}, nil), Name: name, Old: old, New: next})
		}
	}

	before := c.old.result.Project.File.Policies
	after := c.next.result.Project.File.Policies
	if !c.old.isVacant() && !c.next.isVacant() {
		add("policies", strings.Join(before, ", "), strings.Join(after, ", "))
	}

	for _, name := range after {
		if slices.Contains(before, name) {
			add("policy file "+name, c.old.digestPolicy(name), c.next.digestPolicy(name))
		}
	}
	return changes
}

// compareRepository returns the changes of what writ.yaml says is deployed. They can hide
// findings, so a reviewer must see them.
func (c *comparison) compareRepository() (changes []review.Setting) {
	if c.old.result == nil || c.next.result == nil {
		return nil
	}

	old := describeRepository(c.old.result.Project.File.Repository)
	next := describeRepository(c.next.result.Project.File.Repository)
	for _, field := range []string{"roots", "exclude", "charts", "plugins"} {
		before := strings.Join(old[field], ", ")
		after := strings.Join(next[field], ", ")
		if before != after {
			changes = append(changes, review.Setting{Environment: c.namePart(project.Part{}, nil), Name: "repository." + field, Old: before, New: after})
		}
	}
	return changes
}

func describeRepository(r *render.Repository) map[string][]string {
	fields := map[string][]string{}
	if r == nil {
		return fields
	}

	for _, root := range r.Roots {
		fields["roots"] = append(fields["roots"], root.Pattern)
	}
	for _, excluded := range r.Exclude {
		fields["exclude"] = append(fields["exclude"], excluded.Pattern)
	}
	for _, release := range r.Releases {
		fields["charts"] = append(fields["charts"], fmt.Sprintf("%s (%s) %v", release.Chart, release.Name, release.Values))
	}
	for _, name := range slices.Sorted(maps.Keys(r.Plugins)) {
		fields["plugins"] = append(fields["plugins"], name+": "+r.Plugins[name])
	}
	return fields
}

// digestPolicy returns a short digest of a project's policy file, or "" if it cannot be read.
// Line endings do not count.
func (m *member) digestPolicy(name string) string {
	file, err := m.result.Project.LocatePolicy(name)
	if err != nil {
		return ""
	}

	data, err := m.side.readFile(path.Join(m.dir, file))
	if err != nil {
		return ""
	}

	text := string(lang.ConvertToLF(data))
	return "sha256:" + lang.Digest([]byte(text))[:12]
}
