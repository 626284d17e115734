package apply

import (
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/serving"
	"github.com/writ-dev/writ/cluster/object"
)

// A Service has one targetPort for the old and the new pods, so nothing can bridge a change
// of it. It is a switch unless the old pods have the new port.

func (p *planner) planPortSwitch(switches map[*item]bool, service *item) {
	moves := serving.ListPortMoves(service.live, service.result)
	if len(moves) == 0 {
		return
	}

	starting := p.listStarting(service)
	for _, old := range p.listServed(service) {
		if slices.Contains(starting, old) {
			p.planPortMoves(switches, portChange{service, old, p.listServingForms(old), moves})
		}
	}

	for _, old := range p.items {
		isRenamed := old.retires && old.Deferred && serving.Selects(service.live, old.live) && serving.Selects(service.doc, old.live)
		if isRenamed && hasReadyPods(old.live) && len(starting) > 0 {
			p.planPortMoves(switches, portChange{service, starting[0], []object.Object{old.live}, moves})
		}
	}
}

// portChange is a Service whose target ports move while the pods of workload replace those of oldForms.
type portChange struct {
	service, workload *item
	oldForms          []object.Object
	moves             []serving.PortMove
}

func (p *planner) planPortMoves(switches map[*item]bool, c portChange) {
	for _, move := range c.moves {
		isDropped := !serving.DeclaresPort(c.workload.doc, move.From)
		if isDropped {
			c.workload.unreachable = fmt.Sprintf("%s leads to their port %s only afterwards", c.service.Key, move.To.String())
		}

		lacksPort := func(form object.Object) bool { return !serving.DeclaresPort(form, move.To) }
		if !slices.ContainsFunc(c.oldForms, lacksPort) {
			continue
		}

		switches[c.service] = true
		if isDropped {
			p.warnings = append(p.warnings, fmt.Sprintf(
				"requests to the new pods of %s fail until all are ready and %s changes from port %s to %s; to avoid this, keep a targetPort name that both versions have",
				c.workload.Key, c.service.Key, move.From.String(), move.To.String()))
		}
	}

	for _, it := range p.items {
		if switches[c.service] && it.changesGeneratedPorts() && serving.CountSelectors(it.live, c.oldForms[0]) > 0 {
			switches[it] = true
		}
	}
}

func (it *item) changesGeneratedPorts() bool {
	isPort := func(c FieldChange) bool { return strings.Contains(c.Path, ".ports") }
	return it.Action == Update && lower.IsPolicy(it.doc) && slices.ContainsFunc(it.Changes, isPort)
}
