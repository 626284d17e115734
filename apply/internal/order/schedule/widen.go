package schedule

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
)

// widening is the part of an update that hooks or new pods need, and that takes nothing from the
// running pods. The rest of the update waits for its own commit. Without any of the fields that say
// what it adds, it is for a Monitor that gains metrics, or one for Prometheus whose labels change.
type widening struct {
	order.Widening
	// dataKeys are the keys that the Secret with an instance's logins gains.
	dataKeys []string
	// addsAccess writes a Dependency or a generated policy whole. If that loses access which old
	// pods need, a copy keeps it.
	addsAccess bool
}

// widen adds the widenings whose objects have none in the batch yet.
func (b *batch) widen(widenings ...widening) {
	for _, w := range widenings {
		if !slices.ContainsFunc(b.widenings, func(listed widening) bool { return listed.Key == w.Key }) {
			b.widenings = append(b.widenings, w)
		}
	}
}

func isExtensible(it *change.Item) bool {
	return it.Action == plan.Update && !it.Adopted && !it.Document.IsZero()
}

func (e widening) describe() string {
	switch {
	case len(e.dataKeys) > 0:
		return "only its new keys " + strings.Join(e.dataKeys, ", ")
	case e.Bridge != nil:
		return "selects both the old and the new pods, by leaving out " + labels.Set(e.Bridge.Removed).String()
	case e.AddsPorts:
		return "only its new ports"
	case e.addsAccess:
		return "the access of the new pods"
	case manifest.HasKind(e.Key, api.MonitorKind):
		return "only its metrics"
	}
	return "only its metadata"
}

// buildDocument returns the document that adds the widening's part of planned to live.
func (e widening) buildDocument(live, planned object.Object, target plan.Target) (object.Object, error) {
	doc := planned.Tree()
	spec, _ := live.Tree()["spec"].(map[string]any)

	switch {
	case e.addsAccess && order.OnlyGivesAccess(live):
		return planned, nil
	case api.Service.Is(live):
		return e.widenService(live, planned, target)
	case api.Secret.Is(live):
		return e.addKeys(live, planned)
	case api.MonitorKind.Is(live):
		wanted, _ := doc["spec"].(map[string]any)
		doc["spec"] = manifest.With(spec, "metrics", wanted["metrics"])
	case lower.IsForPrometheus(live):
		doc["spec"] = spec
	default:
		return live, fmt.Errorf("%s cannot be widened", e.Key)
	}
	return object.FromTree(doc)
}

func (e widening) widenService(live, planned object.Object, target plan.Target) (object.Object, error) {
	doc, err := ownership.ExtractApplied(api.Service, live, api.ManagerApply)
	if err != nil {
		return live, err
	}

	// Another manager may own the selector.
	spec, _ := live.Tree()["spec"].(map[string]any)
	if owned, _ := doc["spec"].(map[string]any); spec["selector"] != nil {
		doc["spec"] = manifest.With(owned, "selector", spec["selector"])
	}

	if e.Bridge != nil {
		e.Bridge.Apply(doc)
	}
	if e.AddsPorts {
		if err := order.AddPorts(doc, live, planned, !target.ServesWritKinds()); err != nil {
			return live, err
		}
	}
	return object.FromTree(doc)
}

func (e widening) addKeys(live, planned object.Object) (object.Object, error) {
	doc, err := ownership.ExtractApplied(api.Secret, live, api.ManagerApply)
	if err != nil {
		return live, err
	}

	tree := planned.Tree()
	for _, field := range order.DataFields {
		wanted, _ := tree[field].(map[string]any)
		for _, key := range e.dataKeys {
			if value, ok := wanted[key]; ok {
				owned, _ := doc[field].(map[string]any)
				doc[field] = manifest.With(owned, key, value)
			}
		}
	}
	return object.FromTree(doc)
}
