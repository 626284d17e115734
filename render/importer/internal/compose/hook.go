package compose

import (
	"slices"
	"strconv"

	"github.com/writ-dev/writ/render/importer/internal/source"
)

// convertHook makes a Job run before the apps, and after the Jobs that it awaits.
func (c *converter) convertHook(s *service) {
	annotations := source.NewStruct().Set(source.NewString("pre-install,pre-upgrade"), "helm.sh/hook")
	if weight := len(c.listAwaitedJobs(s)); weight > 0 {
		annotations.Set(source.NewString(strconv.Itoa(weight)), "helm.sh/hook-weight")
	}

	s.spec.Set(annotations, "documents", "job", "metadata", "annotations")
	c.addNote(s.key(), "is a hook: it runs before each apply that changes the project; see docs/hooks.md")
}

// listAwaitedJobs returns the Jobs that s depends on, directly or not. Compose refuses
// cycles, so a Job has more of them than each of those has.
func (c *converter) listAwaitedJobs(s *service) []*service {
	found := []*service{s}
	for i := 0; i < len(found); i++ {
		for name := range found[i].DependsOn {
			if next := c.findService(name); next != nil && !slices.Contains(found, next) {
				found = append(found, next)
			}
		}
	}
	return slices.DeleteFunc(found[1:], func(o *service) bool { return !o.isJob })
}

// checkJobOrder reports an app that awaits a Job, but starts before the hooks because one uses it.
func (c *converter) checkJobOrder(s, job *service) {
	if s.isJob || s.DependsOn[job.Name].Condition == "" {
		return
	}

	for _, other := range c.services {
		if other.isJob && slices.Contains(other.listProviders(), s) {
			c.addMissing(s.key("depends_on", job.Name), "%s starts before %s, because the hook %s uses it; make %[2]s an init container", s.app, job.app, other.app)
			return
		}
	}
}

// listProviders returns the apps that s has Dependencies on, directly or through others.
func (s *service) listProviders() []*service {
	found := []*service{s}
	for i := 0; i < len(found); i++ {
		for target := range found[i].uses {
			if !target.isJob && len(target.ports) > 0 && !slices.Contains(found, target) {
				found = append(found, target)
			}
		}
	}
	return found[1:]
}
