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
	for _, workload := range p.listServed(service) {
		if slices.Contains(starting, workload) {
			p.planPortMoves(switches, service, workload, moves)
		}
	}
}

func (p *planner) planPortMoves(switches map[*item]bool, service, workload *item, moves []serving.PortMove) {
	for _, move := range moves {
		isDropped := !serving.DeclaresPort(workload.doc, move.From)
		if isDropped {
			workload.unreachable = fmt.Sprintf("%s leads to their port %s only afterwards", service.Key, move.To.String())
		}

		lacksPort := func(form object.Object) bool { return !serving.DeclaresPort(form, move.To) }
		if !slices.ContainsFunc(p.listServingForms(workload), lacksPort) {
			continue
		}

		switches[service] = true
		if isDropped {
			p.warnings = append(p.warnings, fmt.Sprintf(
				"requests to the new pods of %s fail until all are ready and %s changes from port %s to %s; to avoid this, keep a targetPort name that both versions have",
				workload.Key, service.Key, move.From.String(), move.To.String()))
		}
	}

	for _, it := range p.items {
		if switches[service] && it.changesGeneratedPorts() && serving.CountSelectors(it.live, workload.live) > 0 {
			switches[it] = true
		}
	}
}

func (it *item) changesGeneratedPorts() bool {
	isPort := func(c FieldChange) bool { return strings.Contains(c.Path, ".ports") }
	return it.Action == Update && lower.IsPolicy(it.doc) && slices.ContainsFunc(it.Changes, isPort)
}
