package apply

import (
	"bytes"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// A default must not restart a workload by itself, so an existing workload is first planned with
// the defaults that it has. Only the dry run and the order show whether its pods are replaced
// anyway. If so, the plan is computed again with today's defaults for that workload.

// defaultsDueError names the workloads for which the plan must be computed again.
type defaultsDueError []object.Key

func (e defaultsDueError) Error() string {
	return "new defaults are due for " + display.ListSome(formatKeys(e))
}

// withholdDefaults gives an existing workload the defaults of its previous version.
func (p *planner) withholdDefaults(it *item, d render.Document) error {
	if it.live.IsZero() || slices.Contains(p.options.restarted, it.Key) {
		return nil
	}
	if !it.previous.IsZero() && bytes.Equal(it.doc.JSON(), it.previous.JSON()) {
		return nil // saves decoding it
	}

	withheld, err := d.WithholdDefaults(it.previous)
	if err == nil && !bytes.Equal(withheld.JSON(), it.doc.JSON()) {
		it.withDefaults = it.doc
		it.doc = withheld
	}
	return err
}

// recordWithheld makes the revision record the workloads as they are applied.
func (p *planner) recordWithheld(items []*item) {
	byKey := indexItems(items)
	recorded := *p.recorded
	recorded.Documents = slices.Clone(recorded.Documents)

	for i, d := range recorded.Documents {
		if it := byKey[d.Object.Key()]; it != nil && !it.withDefaults.IsZero() {
			recorded.Documents[i].Object = it.doc
		}
	}
	p.recorded = &recorded
}

// followsValues reports whether a workload restarts for new values, or would with today's defaults.
func (it *item) followsValues() bool {
	return restartsForValues(it.doc) || restartsForValues(it.withDefaults)
}

// listDueDefaults returns the workloads whose defaults are withheld, but whose pods must change.
func (p *planner) listDueDefaults() (due []object.Key) {
	isInTemplate := func(c FieldChange) bool { return strings.HasPrefix(c.Path, api.InTemplate) }
	for _, it := range p.items {
		if it.withDefaults.IsZero() {
			continue
		}

		changesPods := it.planRollout().Path != "" || slices.ContainsFunc(it.Changes, isInTemplate)
		if changesPods || slices.Contains(p.order.Restarted, it.Key) || p.readsNewValues(it) {
			due = append(due, it.Key)
		}
	}
	return due
}

// readsNewValues reports whether the plan changes what a workload reads from a ConfigMap or Secret.
func (p *planner) readsNewValues(workload *item) bool {
	gainsKey := func(r reference.Reference) bool {
		source := p.findDataSource(r.Target)
		return source != nil && source.Action == Update && slices.ContainsFunc(p.buildChange(source).ListAddedKeys(), r.ReadsKey)
	}
	return len(p.listChangedSources(workload)) > 0 || slices.ContainsFunc(reference.List(workload.doc, reference.Environment), gainsKey)
}
