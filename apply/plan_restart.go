package apply

import (
	"bytes"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render/annotation"
)

// restartsForValues reports whether a workload's pod template follows the values of the
// ConfigMaps and Secrets that it reads. A restored revision may predate that default.
func restartsForValues(workload object.Object) bool {
	return readTemplateAnnotation(workload, api.AnnotationValuesDigest) != ""
}

func readTemplateAnnotation(workload object.Object, name string) string {
	if workload.IsZero() || workload.Group() != api.Deployment.Group || !bytes.Contains(workload.JSON(), []byte(name)) {
		return "" // saves decoding it
	}

	value, _, _ := unstructured.NestedString(workload.Tree(), "spec", "template", "metadata", "annotations", name)
	return value
}

// listChangedSources returns the ConfigMaps and Secrets in which the plan changes or
// removes a value that a workload restarts for.
func (p *planner) listChangedSources(workload *item) (sources []*item) {
	if !workload.followsValues() {
		return nil
	}

	for _, r := range reference.ListDataSources(workload.doc) {
		source := p.findDataSource(r.Target)
		if source == nil || slices.Contains(sources, source) || lower.HasTemplate(source.doc) {
			continue
		}

		isReloaded := isLiveConfig(source.doc) && !r.Is(reference.Environment)
		if !isReloaded && slices.ContainsFunc(p.listChangedKeys(source), r.ReadsKey) {
			sources = append(sources, source)
		}
	}
	return sources
}

// listChangedKeys returns the existing keys of a ConfigMap or Secret that the plan
// changes or removes.
func (p *planner) listChangedKeys(source *item) (keys []string) {
	if source.Action != Update && source.Action != Replace {
		return nil
	}

	wanted := order.ReadData(source.result)
	added := p.buildChange(source).ListAddedKeys()
	for key, old := range order.ReadData(source.live) {
		value, exists := wanted[key]
		if (!exists || value != old) && !slices.Contains(added, key) {
			keys = append(keys, key)
		}
	}
	return keys
}

// readWave returns the wave that a document declares.
func readWave(it *item) int {
	wave, _ := annotation.ParseWave(it.doc) // planWaves reports an invalid one
	return wave
}

// warnOfEarlyRestarts names the workloads whose new pods start before their values change.
func (p *planner) warnOfEarlyRestarts() {
	for _, it := range p.items {
		if it.Action == Unchanged {
			continue
		}

		for _, source := range p.listChangedSources(it) {
			if readWave(source) > readWave(it) {
				p.warnings = append(p.warnings, fmt.Sprintf(
					"%s changes in a later wave than %s, whose new pods get the old values; move it into the same wave or an earlier one", source.Key, it.Key))
			}
		}
	}
}
