package change

import (
	"bytes"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// A default must not restart a workload by itself, so an existing workload is first planned with
// the defaults that it has. Only the dry run and the order show whether its pods are replaced
// anyway. If so, the plan is computed again with today's defaults for that workload.

// withholdDefaults gives an existing workload the defaults of its previous version.
func (p *drafter) withholdDefaults(it *Item, d render.Document) error {
	it.WithDefaults = p.Withheld[it.Key]
	if it.Live.IsZero() || slices.Contains(p.Restarted, it.Key) {
		return nil
	}
	if !it.Previous.IsZero() && bytes.Equal(it.Document.JSON(), it.Previous.JSON()) {
		return nil // saves decoding it
	}

	withheld, err := d.WithholdDefaults(it.Previous)
	if err == nil && !bytes.Equal(withheld.JSON(), it.Document.JSON()) {
		it.WithDefaults = it.Document
		it.Document = withheld
	}
	return err
}

// recordWithheld makes the revision record the workloads as they are applied.
func (p *drafter) recordWithheld(items []*Item) {
	byKey := IndexItems(items)
	recorded := *p.Recorded
	recorded.Documents = slices.Clone(recorded.Documents)

	for i, d := range recorded.Documents {
		if it := byKey[d.Object.Key()]; it != nil && !it.WithDefaults.IsZero() {
			recorded.Documents[i].Object = it.Document
		}
	}
	p.Recorded = &recorded
}

// hasDefault reports whether a field of the document is there only as one of Writ's defaults.
func (it *Item) hasDefault(path string) bool {
	mayBeDefault := strings.Contains(path, "].lifecycle") || strings.Contains(path, "].readinessProbe") || strings.HasSuffix(path, "Seconds")
	if it.Origin.Written.IsZero() || !mayBeDefault {
		return false
	}

	written, _ := diff.Get(it.Kind, it.Origin.Written.Tree(), path)
	applied, _ := diff.Get(it.Kind, it.Document.Tree(), path)
	return written == nil && applied != nil
}

// ListDueDefaults returns the workloads whose defaults are withheld, but whose pods must change.
// restarted are those that the server restarts.
func (p *Set) ListDueDefaults(restarted []object.Key) (due []object.Key) {
	isInTemplate := func(c plan.FieldChange) bool { return strings.HasPrefix(c.Path, api.InTemplate) }
	for _, it := range p.Items {
		if it.WithDefaults.IsZero() {
			continue
		}

		changesPods := it.Action == plan.Create || it.CountPods().Path != "" || slices.ContainsFunc(it.Changes, isInTemplate)
		if changesPods || slices.Contains(restarted, it.Key) {
			due = append(due, it.Key)
		}
	}
	return due
}

// ListRestartSources returns the ConfigMaps and Secrets whose new values replace a workload's pods.
func (it *Item) ListRestartSources() (keys []object.Key) {
	if !slices.ContainsFunc(it.Changes, plan.FieldChange.IsGenerated) {
		return nil
	}

	former := reference.ListDataSources(it.Live)
	for _, r := range reference.ListDataSources(it.Document) {
		source := r.Target
		source.Name = manifest.FindCopiedName(source.Name)
		isMoved := func(old reference.Reference) bool {
			return old.Path == r.Path && old.Target != r.Target && manifest.FindCopiedName(old.Target.Name) == source.Name
		}
		if slices.ContainsFunc(former, isMoved) && !slices.Contains(keys, source) {
			keys = append(keys, source)
		}
	}
	return keys
}
