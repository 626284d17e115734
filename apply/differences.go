package apply

import (
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/secret"
)

// Differences describes how the live objects differ from the documents, with one line
// for each missing object, extra object and differing field. It omits Secret values.
func (p *Plan) Differences() []string {
	var all []string
	for _, o := range p.Objects {
		switch o.Action {
		case Create:
			all = append(all, o.Key.String()+" is missing")
		case Delete, Orphan:
			all = append(all, o.Key.String()+" is not in the documents")
		}
		for _, c := range o.alignChanges() {
			if secret.Is(o.Key) {
				all = append(all, fmt.Sprintf("%s %s differs from the documents", o.Key, c.Path))
				continue
			}
			by := ""
			if c.By != nil {
				by = ", set by " + ownerText(*c.By)
			}
			texts := display.Contrast("absent", c.Old, c.New)
			all = append(all, display.Escape(fmt.Sprintf("%s %s is %s, not %s%s", o.Key, c.Path, texts[0], texts[1], by)))
		}
	}
	return all
}

// ListChanges returns a line for each object that p changes and for each canary and
// hook that it runs. The lines name fields but omit their values. Creations come last,
// because they are the least risky.
func (p *Plan) ListChanges() []string {
	var lines, created []string
	for _, o := range p.Objects {
		if o.Action == Unchanged || o.Action == Keep {
			continue
		}
		var paths []string
		for _, c := range o.alignChanges() {
			paths = append(paths, c.Path)
		}
		line := fmt.Sprintf("%s %s", o.Action, o.Key)
		if len(paths) > 0 {
			line += ": " + display.ListSome(slices.Compact(paths))
		}
		if o.Action == Create {
			created = append(created, display.Escape(line))
		} else {
			lines = append(lines, display.Escape(line))
		}
	}
	for _, h := range p.StoppedHooks {
		lines = append(lines, "stop the hook "+h.Key.String())
	}
	for _, s := range p.Stages {
		for _, c := range s.Canaries {
			lines = append(lines, "run the canary of "+c.Key.String())
		}
		for _, h := range s.Hooks {
			lines = append(lines, fmt.Sprintf("run the %s hook %s", s.Phase, h.Key))
		}
	}
	return append(lines, created...)
}
