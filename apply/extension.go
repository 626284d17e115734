package apply

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// Extension is the part of an update that a hook or new pods need, and that takes nothing
// from the running pods. The rest of the update waits for its own stage.
type Extension struct {
	// Key identifies an entry of [Plan.Objects].
	Key object.Key `json:"key"`
	// DataKeys lists the keys that a ConfigMap or Secret gains. If no other field is set, the
	// object is a Monitor that gains metrics, or one for Prometheus whose labels change.
	DataKeys []string `json:"dataKeys,omitempty"`
	// Bridge is set for a Service that selects both the old and the new pods.
	Bridge *SelectorBridge `json:"bridge,omitempty"`
	// AddsPorts is set for a Service that gains its new ports.
	AddsPorts bool `json:"addsPorts,omitempty"`
	// AddsAccess is set for a Dependency or a generated policy that is written whole. If it loses
	// access that old pods need, a copy keeps that. See [ObjectPlan.KeepsAccess].
	AddsAccess bool `json:"addsAccess,omitempty"`
}

// SelectorBridge makes a selector match both the old and the new pods of a workload.
type SelectorBridge = order.Bridge

func (e Extension) describe() string {
	switch {
	case len(e.DataKeys) > 0:
		return "only its new keys " + strings.Join(e.DataKeys, ", ")
	case e.Bridge != nil:
		return "selects both the old and the new pods, by leaving out " + labels.Set(e.Bridge.Removed).String()
	case e.AddsPorts:
		return "only its new ports"
	case e.AddsAccess:
		return "the access of the new pods"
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

// listKeyExtensions returns the new keys of the ConfigMaps and Secrets for which isRead holds.
func (p *planner) listKeyExtensions(isRead func(object.Key) bool) (extensions []Extension) {
	for _, it := range p.items {
		if !it.isExtensible() || !isRead(it.Key) {
			continue
		}
		if keys := p.buildChange(it).ListAddedKeys(); len(keys) > 0 {
			extensions = append(extensions, Extension{Key: it.Key, DataKeys: keys})
		}
	}
	return extensions
}
