package fetch

import (
	"context"
	"maps"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/lockfile"
	"github.com/writ-dev/writ/render/project"
)

// listUnused returns the pins that nothing in this fetch has asked for.
func (s *store) listUnused() lockfile.File {
	return lockfile.File{
		Charts:  slices.DeleteFunc(slices.Clone(s.lock.Charts), func(c lockfile.Chart) bool { return s.usedCharts[c.Request] }),
		Modules: slices.DeleteFunc(slices.Clone(s.lock.Modules), func(m lockfile.Module) bool { return s.usedModules[m.String()] }),
	}
}

// listReplaced returns the unused pins of the charts and modules that this fetch has pinned.
func (s *store) listReplaced() lockfile.File {
	pins := s.listUnused()
	pins.Charts = slices.DeleteFunc(pins.Charts, func(old lockfile.Chart) bool {
		return !slices.ContainsFunc(s.added.Charts, func(c lockfile.Chart) bool { return isSameChart(c.Request, old.Request) })
	})
	pins.Modules = slices.DeleteFunc(pins.Modules, func(old lockfile.Module) bool {
		return !slices.ContainsFunc(s.added.Modules, func(m lockfile.Module) bool { return m.Path == old.Path })
	})
	return pins
}

// isSameChart reports whether two requests differ at most in their versions.
func isSameChart(a, b lockfile.Request) bool {
	return a.Repository == b.Repository && a.Name == b.Name
}

// removeReplaced removes the pins that the new pins of this fetch replace.
func (f *fetcher) removeReplaced(ctx context.Context, c project.Config) {
	for _, root := range slices.Sorted(maps.Keys(f.stores)) {
		s := f.stores[root]
		if len(s.added.Charts)+len(s.added.Modules) == 0 {
			continue
		}

		// A program that this fetch has not loaded may still use the old version of a chart.
		isCertain := len(s.listReplaced().Charts) > 0 && s.markUsedCharts(ctx, c)
		replaced := s.listReplaced()
		if !isCertain {
			replaced.Charts = nil
		}
		f.fail(s, f.removePins(s, replaced))
	}
}

// markUsedCharts renders the whole module, and reports whether usedCharts is then complete.
func (s *store) markUsedCharts(ctx context.Context, c project.Config) bool {
	c.Path = filepath.Join(s.dir, "...")
	c.Entry = ""
	c.Units = nil
	c.Environments = nil
	c.Only = nil

	whole, err := project.Open(c)
	if err != nil || !whole.IsWholeModule() {
		return false
	}

	for _, c.Path = range whole.ListSubjects() {
		p, err := project.Open(c)
		if err != nil {
			return false
		}
		if p.Root != s.dir { // it has its own lock file
			continue
		}

		uses, problems, err := p.ListCharts(ctx)
		if err != nil || len(problems) > 0 {
			return false
		}
		for _, use := range uses {
			s.usedCharts[use.Request] = true
		}
	}
	return true
}

// removePins removes unused pins from writ.lock. Their downloads stay for other revisions.
// An unused pin changes no document, so Options.Locked only warns of it.
func (f *fetcher) removePins(s *store, pins lockfile.File) error {
	unused := describeUnused(pins)
	if len(unused) == 0 {
		return nil
	}
	if f.Locked {
		f.UI.Warn(diag.From(s.locate(unused)))
		return nil
	}

	for _, d := range unused {
		f.UI.Step("unpinned", "%s", d.Message)
	}

	// What another fetch has pinned in the meantime stays.
	return s.pin(func(lock *lockfile.File) {
		lock.Charts = slices.DeleteFunc(lock.Charts, func(c lockfile.Chart) bool {
			_, isUnused := pins.GetChart(c.Request)
			return isUnused
		})
		lock.Modules = slices.DeleteFunc(lock.Modules, func(m lockfile.Module) bool {
			_, isUnused := pins.GetModule(m)
			return isUnused
		})
	})
}

func describeUnused(pins lockfile.File) (unused diag.List) {
	const hint = "run 'writ fetch' without --locked, and commit " + lockfile.Name
	for _, c := range pins.Charts {
		unused = append(unused, newError(c.Pos, hint, "the chart %s is no longer used", c.Request)...)
	}
	for _, m := range pins.Modules {
		unused = append(unused, newError(m.Pos, hint, "the module %s is no longer used", m)...)
	}
	return unused
}
