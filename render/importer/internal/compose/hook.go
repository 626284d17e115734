package compose

import (
	"slices"
	"strconv"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/writ-dev/writ/render/importer/internal/source"
)

// findJobs marks the services whose completion another service awaits.
func (c *converter) findJobs() {
	for _, s := range c.services {
		for name, d := range s.DependsOn {
			if target := c.findService(name); target != nil && d.Condition == types.ServiceConditionCompletedSuccessfully {
				target.isJob = true
			}
		}
	}
}

// convertHook makes a Job run before the apps, and after the Jobs that it awaits.
func (c *converter) convertHook(s *service) {
	annotations := source.NewStruct().Set(source.NewString("pre-install,pre-upgrade"), "helm.sh/hook")
	if weight := len(c.listAwaitedJobs(s)); weight > 0 {
		annotations.Set(source.NewString(strconv.Itoa(weight)), "helm.sh/hook-weight")
	}

	s.spec.Set(annotations, "documents", "job", "metadata", "annotations")
	c.addNote(s.key(), "is a hook: it runs before each apply that changes the project, and before the apps on which it has no start: \"ready\"; see docs/hooks.md")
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

// checkJobOrder reports an app that awaits a Job, but starts before the hooks because one needs it.
func (c *converter) checkJobOrder(s *service) {
	hook := c.findHookThatNeeds(s)
	if s.isJob || hook == nil {
		return
	}

	for _, job := range c.services {
		if _, isAwaited := s.DependsOn[job.Name]; isAwaited && job.isJob {
			c.addMissing(s.key("depends_on", job.Name), "%s starts before %s, because the hook %s uses it; make %[2]s an init container", s.app, job.app, hook.app)
		}
	}
}

// isNeededByHook reports whether target must run before a hook, because s is the hook or one of its needs.
func (c *converter) isNeededByHook(s, target *service) bool {
	return c.findHookThatNeeds(s) != nil && c.startsAfter(s, target)
}

// startsAfter reports whether s needs the app target to be running. Compose would start a Job
// beside the apps, but a hook runs before all that it does not need, so its variables count too.
func (c *converter) startsAfter(s, target *service) bool {
	_, isListed := s.DependsOn[target.Name]
	isNamed := s.isJob && slices.Contains(s.named, target) && len(c.listAwaitedJobs(target)) == 0
	return !target.isJob && (isListed || isNamed)
}

// findHookThatNeeds returns a Job that is s or starts after it, directly or through others, or nil.
func (c *converter) findHookThatNeeds(s *service) *service {
	found := []*service{s}
	for i := 0; i < len(found); i++ {
		if found[i].isJob {
			return found[i]
		}
		for _, other := range c.services {
			if c.startsAfter(other, found[i]) && !slices.Contains(found, other) {
				found = append(found, other)
			}
		}
	}
	return nil
}
