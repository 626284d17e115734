package kube

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/apply/internal/webhook"
	"github.com/writ-dev/writ/cluster/admission"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/structural"
)

// webhookPatience is how long a dry run waits for webhooks that do not answer. Only the
// caller knows whether waiting longer can help.
const webhookPatience = time.Second

// isWebhookFailure reports whether a request failed because a webhook did not answer.
func isWebhookFailure(err error) bool {
	if err == nil {
		return false
	}

	_, ok := webhook.ParseFailure(err.Error())
	return ok
}

// unblocksWrites reports whether operation i changes or deletes the configuration of a
// webhook that did not answer for another operation.
func (w *work) unblocksWrites(i int) bool {
	if !webhook.IsConfiguration(w.ops[i].Object.Key()) {
		return false
	}

	return slices.ContainsFunc(w.ops, func(op api.Operation) bool {
		return op.CheckedBy.Name != "" && webhook.CallsService(w.ops[i].Planned, op.CheckedBy)
	})
}

// findRepairedServices returns the Services of unanswering webhooks that the transaction
// writes, or whose workloads it writes. A correction of drift has no earlier commit for that.
func (w *work) findRepairedServices(ctx context.Context) map[object.Key]bool {
	repaired := map[object.Key]bool{}
	for _, op := range w.ops {
		if _, isKnown := repaired[op.CheckedBy]; !isKnown && op.CheckedBy.Name != "" {
			repaired[op.CheckedBy] = w.writesBackend(ctx, op.CheckedBy)
		}
	}
	return repaired
}

// writesBackend reports whether an unchecked operation writes a Service or a workload behind it.
func (w *work) writesBackend(ctx context.Context, service object.Key) bool {
	selector := w.readSelector(ctx, service)

	return slices.ContainsFunc(w.ops, func(op api.Operation) bool {
		if op.Action == api.ActionDelete || op.CheckedBy == service || op.Object.Namespace() != service.Namespace {
			return false
		}

		template, _ := api.PodTemplate(op.Object)
		return op.Object.Key() == service || template != nil && selector.Matches(labels.Set(template.Labels))
	})
}

// readSelector selects nothing if a Service has no selector or cannot be read.
func (w *work) readSelector(ctx context.Context, service object.Key) labels.Selector {
	live, err := w.cluster.Client.Get(ctx, service)
	if err != nil {
		return labels.Nothing()
	}

	typed, err := api.Decode[corev1.Service](live)
	if err != nil || len(typed.Spec.Selector) == 0 {
		return labels.Nothing()
	}
	return labels.SelectorFromSet(typed.Spec.Selector)
}

// isExcused reports whether err is the failure of a webhook that the operation expects.
func (t *trial) isExcused(err error) bool {
	return t.op.CheckedBy.Name != "" && isWebhookFailure(err)
}

// predictResult returns what the server would make of a write, apart from what webhooks change.
func (t *trial) predictResult(ctx context.Context) (object.Object, error) {
	o := t.op.Object
	kind, err := t.work.findKind(ctx, o)
	if err != nil {
		return o, err
	}
	if t.op.Action == api.ActionCreate {
		return addDefaults(kind, o.Tree())
	}

	live, err := t.client.GetLive(ctx, o)
	if err != nil {
		return o, err
	}
	merged, err := mergeLocally(kind, live, t.op)
	if err != nil {
		return o, err
	}
	if status, ok := live.Tree()["status"]; ok && kind.Status {
		merged["status"] = status
	}

	result, err := addDefaults(kind, merged)
	if err != nil {
		return o, err
	}
	return result, checkImmutableFields(kind, result, live)
}

func addDefaults(kind api.Kind, tree map[string]any) (object.Object, error) {
	if !kind.Custom {
		admission.DefaultTree(kind, tree)
		return object.FromTree(tree)
	}
	if kind.Schema == nil || kind.Schema() == nil {
		return object.FromTree(tree)
	}

	// The server has accepted the schema, and only the standard metadata is a reference.
	schema, _ := structural.Parse(kind.Schema(), "", func(string) *structural.Schema { return new(structural.Schema) })
	if schema != nil {
		tree, _ = schema.WithDefaults(tree).(map[string]any)
	}
	return object.FromTree(tree)
}

// checkImmutableFields stands in for the server, which calls mutating webhooks before it
// validates. Rendering has checked the rules that need no live object.
func checkImmutableFields(kind api.Kind, result, live object.Object) error {
	if _, isBuiltIn := api.Lookup(kind.Group, kind.Kind); !isBuiltIn {
		return nil
	}

	problems := slices.DeleteFunc(admission.Validate(kind, result, live), func(p api.Problem) bool {
		return p.Code != api.CodeImmutable || !immutable.MatchString(p.Message)
	})
	if len(problems) == 0 {
		return nil
	}
	return api.Invalid(kind, result.Name(), problems)
}
