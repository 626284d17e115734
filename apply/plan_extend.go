package apply

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/apply/internal/serving"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// Extension is the part of an update that a hook or new pods need, and that takes nothing
// from the running pods. The rest of the update waits for its own stage.
type Extension struct {
	// Key identifies an entry of [Plan.Objects].
	Key object.Key `json:"key"`
	// DataKeys lists the keys that a ConfigMap or Secret gains. Without these or Bridge, the
	// object is a Monitor that gains metrics, or one for Prometheus whose labels change.
	DataKeys []string `json:"dataKeys,omitempty"`
	// Bridge is set for a Service or a generated NetworkPolicy.
	Bridge *SelectorBridge `json:"bridge,omitempty"`
}

// SelectorBridge makes a selector match both the old and the new pods of a workload.
type SelectorBridge = serving.Bridge

func (e Extension) describe() string {
	switch {
	case len(e.DataKeys) > 0:
		return "only its new keys " + strings.Join(e.DataKeys, ", ")
	case e.Bridge != nil:
		return "selects both the old and the new pods, by leaving out " + labels.Set(e.Bridge.Removed).String()
	case hasKind(e.Key, api.MonitorKind):
		return "only its metrics"
	}
	return "only its metadata"
}

func (s *Stage) extend(extensions ...Extension) {
	for _, e := range extensions {
		if !slices.ContainsFunc(s.Extended, func(listed Extension) bool { return listed.Key == e.Key }) {
			s.Extended = append(s.Extended, e)
		}
	}
}

func (it *item) isExtensible() bool { return it.Action == Update && !it.Adopted && !it.doc.IsZero() }

// listKeyExtensions returns the new keys of the ConfigMaps and Secrets that a workload reads.
func (p *planner) listKeyExtensions(workload object.Object) (extensions []Extension) {
	references := reference.List(workload, reference.Pod)
	for _, it := range p.items {
		if !slices.ContainsFunc(references, func(r reference.Reference) bool { return r.Target == it.Key }) {
			continue
		}
		if keys := p.listAddedKeys(it); len(keys) > 0 {
			extensions = append(extensions, Extension{Key: it.Key, DataKeys: keys})
		}
	}
	return extensions
}

// listAddedKeys returns the keys that a ConfigMap or Secret gains. One that a failed
// attempt has added is still new, so that its value can be corrected.
func (p *planner) listAddedKeys(it *item) (keys []string) {
	hasData := hasKind(it.Key, api.ConfigMap) || hasKind(it.Key, api.Secret)
	if !hasData || !it.isExtensible() {
		return nil
	}

	live := readDataKeys(it.live)
	recorded := readDataKeys(it.previous)
	isFromAttempt := slices.Contains(p.release.Spec.Journal.Written, it.Key)
	for key, wanted := range readDataKeys(it.result) {
		value, exists := live[key]
		_, isRecorded := recorded[key]
		if !exists || isFromAttempt && !isRecorded && value != wanted {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// onlyAddsKeys reports whether an update leaves all other keys as they are.
func (it *item) onlyAddsKeys(added []string) bool {
	live := readDataKeys(it.live)
	wanted := readDataKeys(it.result)
	for _, key := range added {
		live[key] = wanted[key]
	}
	return maps.Equal(live, wanted)
}

var dataFields = []string{"data", "binaryData", "stringData"}

// readDataKeys returns the entries of a ConfigMap or Secret, which may be zero.
func readDataKeys(o object.Object) map[string]string {
	all := map[string]string{}
	if o.IsZero() {
		return all
	}

	tree := o.Tree()
	for _, field := range dataFields {
		entries, _ := tree[field].(map[string]any)
		for key, value := range entries {
			all[key], _ = value.(string)
		}
	}
	return all
}
