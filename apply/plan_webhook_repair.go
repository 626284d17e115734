package apply

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/apply/internal/webhook"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang/diag"
)

// webhookRepair is what a plan does about the webhooks behind one Service.
type webhookRepair struct {
	// isRerouted says that the plan changes whether or where the API server calls them.
	isRerouted bool
	// isAttempted says that the plan, or the apply that it resumes, writes something that they run on.
	isAttempted bool
	// blocked are the items that they run on, and that they would have to admit themselves.
	blocked []*item
}

// checkWebhookRepairs refuses the items that wait for a webhook which the plan cannot repair.
func (p *planner) checkWebhookRepairs(items []*item) error {
	var errs diag.List
	repairs := map[object.Key]*webhookRepair{}

	for _, it := range items {
		if it.CheckedBy.Name == "" {
			continue
		}
		if repairs[it.CheckedBy] == nil {
			repairs[it.CheckedBy] = p.findWebhookRepair(it.CheckedBy)
		}

		switch repair := repairs[it.CheckedBy]; {
		case repair.isRerouted:
		case slices.Contains(repair.blocked, it):
			errs = append(errs, describeSelfCheck(it))
		case !repair.isAttempted && len(repair.blocked) == 0:
			errs = append(errs, describeMissingRepair(it))
		}
	}

	if len(errs) == 0 {
		return nil
	}
	return &webhookError{errs}
}

func (p *planner) findWebhookRepair(service object.Key) *webhookRepair {
	repair := new(webhookRepair)
	parts := p.listWebhookParts(service)

	for _, it := range p.items {
		isChecked := it.CheckedBy == service
		switch {
		case !it.Action.isWrite():
			repair.isAttempted = repair.isAttempted || parts[it.Key] && p.release.HasWritten(it.Key)
		case webhook.CallsService(it.live, service), it.Key == service && !isChecked && it.Action != Delete:
			repair.isRerouted = repair.isRerouted || it.changesContent()
		case it.Action == Delete:
			repair.isAttempted = repair.isAttempted || !isChecked && mayGrantAccess(it.Key, service.Namespace)
		case !isChecked:
			repair.isAttempted = repair.isAttempted || parts[it.Key] || mayGrantAccess(it.Key, service.Namespace)
		case parts[it.Key] && it.changesContent():
			repair.blocked = append(repair.blocked, it)
		}
	}
	return repair
}

// listWebhookParts returns a Service, the workloads behind it, and what their pods refer to.
func (p *planner) listWebhookParts(service object.Key) map[object.Key]bool {
	parts := map[object.Key]bool{service: true}
	own := indexItems(p.items)[service]
	typed, err := api.Decode[corev1.Service](cmp.Or(own.doc, own.live))
	if err != nil || len(typed.Spec.Selector) == 0 {
		return parts
	}

	selector := labels.SelectorFromSet(typed.Spec.Selector)
	for _, it := range p.items {
		if it.doc.IsZero() || it.Key.Namespace != service.Namespace {
			continue
		}
		template, _ := api.PodTemplate(it.doc)
		if template == nil || !selector.Matches(labels.Set(template.Labels)) {
			continue
		}

		parts[it.Key] = true
		for _, r := range reference.List(it.doc, reference.Pod) {
			parts[r.Target] = true
		}
	}
	return parts
}

// mayGrantAccess reports whether an object may give the pods of a namespace a right or a connection.
func mayGrantAccess(k object.Key, namespace string) bool {
	isRule := k.Group == api.Role.Group || hasKind(k, api.NetworkPolicy)
	return isRule && (k.Namespace == "" || k.Namespace == namespace)
}

// changesContent reports whether a write changes more than an object's metadata.
func (it *item) changesContent() bool {
	return it.Action != Update || slices.ContainsFunc(it.Changes, func(c FieldChange) bool { return !diff.Contains(".metadata", c.Path) })
}
