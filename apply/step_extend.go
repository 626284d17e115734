package apply

import (
	"context"
	"slices"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
)

// commitExtensions commits Stage.Extended. Like a wave, it stays applied after a failure.
func (r *Run) commitExtensions(ctx context.Context, s Stage) error {
	if len(s.Extended) == 0 {
		return nil
	}

	var changes []ObjectPlan
	for _, e := range s.Extended {
		live, err := r.client.Get(ctx, e.Key) // a saved plan has no Secret values
		if err != nil {
			return err
		}

		planned := r.findPending(e.Key)
		if api.Service.Is(live) && slices.Contains(r.Plan.ListDeferred(), e.Key) {
			planned = &ObjectPlan{Base: newBase(live), Object: live}
		} else if planned == nil || planned.Action != Update {
			return rejectPlan(e.Key.String(), "", "the plan extends an object that it does not update")
		}

		doc, err := e.buildDocument(live, planned.Object, r.Plan.Target)
		if err != nil {
			return err
		}
		changes = append(changes, ObjectPlan{Key: e.Key, Action: Update, Base: planned.Base, Object: doc, Ignored: planned.Ignored})
	}

	current, err := r.journal.read(ctx)
	if err != nil {
		return err
	}
	spec := r.journal.buildAhead(current, string(s.Phase), changes)
	for _, o := range changes {
		current.MarkExtended(&spec, o.Key)
	}
	record.ForgetRunningCanary(&spec)

	result, err := r.journal.amend(ctx, current, spec, changes)
	if err != nil {
		return err
	}

	for _, o := range result.Objects {
		r.rebaseObject(o)
	}
	if slices.ContainsFunc(s.Extended, func(e Extension) bool { return e.AddsPorts || e.AddsAccess }) {
		return r.awaitNetwork(ctx)
	}
	return nil
}

// buildDocument returns the document that adds the extension's part of planned to live.
func (e Extension) buildDocument(live, planned object.Object, target Target) (object.Object, error) {
	doc := planned.Tree()
	spec, _ := live.Tree()["spec"].(map[string]any)

	switch {
	case e.AddsAccess && order.OnlyGivesAccess(live):
		return planned, nil
	case api.Service.Is(live):
		return e.widen(api.Service, live, planned, target)
	case e.Bridge != nil && api.NetworkPolicy.Is(live): // the saved plans of 558b6727 have this
		return e.widen(api.NetworkPolicy, live, planned, target)
	case api.ConfigMap.Is(live):
		return e.addKeys(api.ConfigMap, live, planned)
	case api.Secret.Is(live):
		return e.addKeys(api.Secret, live, planned)
	case api.MonitorKind.Is(live):
		wanted, _ := doc["spec"].(map[string]any)
		doc["spec"] = with(spec, "metrics", wanted["metrics"])
	case lower.IsForPrometheus(live):
		doc["spec"] = spec
	default:
		return live, rejectPlan(e.Key.String(), "", "the plan extends an object of an unsupported kind")
	}
	return object.FromTree(doc)
}

func (e Extension) widen(kind api.Kind, live, planned object.Object, target Target) (object.Object, error) {
	doc, err := ownership.ExtractApplied(kind, live, api.ManagerApply)
	if err != nil {
		return live, err
	}

	// Another manager may own the selector.
	spec, _ := live.Tree()["spec"].(map[string]any)
	if owned, _ := doc["spec"].(map[string]any); spec["selector"] != nil {
		doc["spec"] = with(owned, "selector", spec["selector"])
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

func (e Extension) addKeys(kind api.Kind, live, planned object.Object) (object.Object, error) {
	doc, err := ownership.ExtractApplied(kind, live, api.ManagerApply)
	if err != nil {
		return live, err
	}

	tree := planned.Tree()
	for _, field := range order.DataFields {
		wanted, _ := tree[field].(map[string]any)
		for _, key := range e.DataKeys {
			if value, ok := wanted[key]; ok {
				owned, _ := doc[field].(map[string]any)
				doc[field] = with(owned, key, value)
			}
		}
	}
	return object.FromTree(doc)
}
