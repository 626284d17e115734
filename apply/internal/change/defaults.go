package change

import (
	"bytes"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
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
	if it.Live.IsZero() || slices.Contains(p.options.Restarted, it.Key) {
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
	mayBeDefault := strings.Contains(path, "].lifecycle") || strings.Contains(path, "].readinessProbe")
	if it.Origin.Written.IsZero() || !mayBeDefault {
		return false
	}

	written, _ := diff.Get(it.Kind, it.Origin.Written.Tree(), path)
	applied, _ := diff.Get(it.Kind, it.Document.Tree(), path)
	return written == nil && applied != nil
}

// followsValues reports whether a workload restarts for new values, or would with today's defaults.
func (it *Item) followsValues() bool {
	return manifest.RestartsForValues(it.Document) || manifest.RestartsForValues(it.WithDefaults)
}

// ListDueDefaults returns the workloads whose defaults are withheld, but whose pods must change.
// restarted are those that the server restarts.
func (p *Set) ListDueDefaults(restarted []object.Key) (due []object.Key) {
	isInTemplate := func(c plan.FieldChange) bool { return strings.HasPrefix(c.Path, api.InTemplate) }
	for _, it := range p.Items {
		if it.WithDefaults.IsZero() {
			continue
		}

		changesPods := it.CountPods().Path != "" || slices.ContainsFunc(it.Changes, isInTemplate)
		if changesPods || slices.Contains(restarted, it.Key) || p.readsNewValues(it) {
			due = append(due, it.Key)
		}
	}
	return due
}

// readsNewValues reports whether the plan changes what a workload reads from a ConfigMap or Secret.
func (p *Set) readsNewValues(workload *Item) bool {
	return len(p.ListChangedSources(workload))+len(p.listGrownSources(reference.List(workload.Document, reference.Environment))) > 0
}

// listGrownSources returns the ConfigMaps and Secrets that gain a key which one of the references reads.
func (p *Set) listGrownSources(references []reference.Reference) (sources []*Item) {
	for _, r := range references {
		source := p.findDataSource(r.Target)
		if source != nil && source.Action == plan.Update && slices.ContainsFunc(p.BuildChange(source).ListAddedKeys(), r.ReadsKey) {
			sources = append(sources, source)
		}
	}
	return sources
}

// ListRestartSources returns the ConfigMaps and Secrets whose new values replace a workload's pods.
func (p *Set) ListRestartSources(workload *Item) (keys []object.Key) {
	if !workload.ReplacesPods() || !slices.ContainsFunc(workload.Changes, plan.FieldChange.IsGenerated) {
		return nil
	}

	for _, source := range append(p.ListChangedSources(workload), p.listGrownSources(reference.ListDataSources(workload.Document))...) {
		if !slices.Contains(keys, source.Key) {
			keys = append(keys, source.Key)
		}
	}
	return keys
}

// ListChangedSources returns the ConfigMaps and Secrets in which the plan changes or
// removes a value that a workload restarts for.
func (p *Set) ListChangedSources(workload *Item) (sources []*Item) {
	if !workload.followsValues() {
		return nil
	}

	for _, r := range reference.ListDataSources(workload.Document) {
		source := p.findDataSource(r.Target)
		if source == nil || slices.Contains(sources, source) || lower.HasTemplate(source.Document) {
			continue
		}

		isReloaded := manifest.IsLiveConfig(source.Document) && !r.Is(reference.Environment)
		if !isReloaded && slices.ContainsFunc(p.listChangedKeys(source), r.ReadsKey) {
			sources = append(sources, source)
		}
	}
	return sources
}

// listChangedKeys returns the existing keys of a ConfigMap or Secret that the plan
// changes or removes.
func (p *Set) listChangedKeys(source *Item) (keys []string) {
	if source.Action != plan.Update && source.Action != plan.Replace {
		return nil
	}

	wanted := order.ReadData(source.Result)
	added := p.BuildChange(source).ListAddedKeys()
	for key, old := range order.ReadData(source.Live) {
		value, exists := wanted[key]
		if (!exists || value != old) && !slices.Contains(added, key) {
			keys = append(keys, key)
		}
	}
	return keys
}

// findDataSource returns the item of a ConfigMap or Secret among the documents, or nil.
func (p *Set) findDataSource(k object.Key) *Item {
	i := slices.IndexFunc(p.Items, func(it *Item) bool { return it.Key == k && !it.Document.IsZero() })
	if i < 0 {
		return nil
	}
	return p.Items[i]
}
