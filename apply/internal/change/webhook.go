package change

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/transact"
	"github.com/writ-dev/writ/apply/internal/webhook"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang/diag"
)

// A webhook of the release that is down would refuse the dry run of the plan that repairs it.
// The objects that it checks are therefore validated offline, and again when they are written.

// deferWebhookChecks marks the items that err refuses because a webhook of the release did
// not answer, and reports whether there are any. The next dry run predicts their results.
func (p *validator) deferWebhookChecks(err error, t *trial) (hasDeferred bool) {
	for it, c := range t.listRefused(err) {
		f, ok := webhook.ParseFailure(c.Message)
		if !ok {
			continue
		}

		f.Service = transact.FindWebhookService(p.ListObjects(), f)
		if f.Service.Name != "" && it.CheckedBy.Name == "" && !it.needsAnswer {
			it.setWebhookFailure(f)
			hasDeferred = true
		}
	}
	return hasDeferred
}

func (it *Item) setWebhookFailure(f webhook.Failure) {
	it.webhookFailure = f
	it.CheckedBy = f.Service
}

// markDeferredChecks says in the plan which results are predictions.
func (p *validator) markDeferredChecks() {
	for _, it := range p.Items {
		switch {
		case it.CheckedBy.Name == "":
		case !it.IsSent():
			it.setWebhookFailure(webhook.Failure{})
		case it.Action.IsWrite():
			it.addReason(fmt.Sprintf("validated offline until the webhook of %s answers", it.CheckedBy))
		}
	}
}

// webhookRepair is what a plan does about the webhooks behind one Service.
type webhookRepair struct {
	// isRerouted says that the plan changes whether or where the API server calls them.
	isRerouted bool
	// isAttempted says that the plan, or the apply that it resumes, writes something that they run on.
	isAttempted bool
	// blocked are the items that they run on, and that they would have to admit themselves.
	blocked []*Item
}

// checkWebhookRepairs refuses the items that wait for a webhook which the plan cannot repair.
func (p *validator) checkWebhookRepairs(items []*Item) error {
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
	return transact.WebhookError{List: errs}
}

func (p *validator) findWebhookRepair(service object.Key) *webhookRepair {
	repair := new(webhookRepair)
	parts := p.listWebhookParts(service)

	for _, it := range p.Items {
		isChecked := it.CheckedBy == service
		switch {
		case !it.Action.IsWrite():
			repair.isAttempted = repair.isAttempted || parts[it.Key] && p.Record.HasWritten(it.Key)
		case webhook.CallsService(it.Live, service), it.Key == service && !isChecked && it.Action != plan.Delete:
			repair.isRerouted = repair.isRerouted || it.changesContent()
		case it.Action == plan.Delete:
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
func (p *validator) listWebhookParts(service object.Key) map[object.Key]bool {
	parts := map[object.Key]bool{service: true}
	own := IndexItems(p.Items)[service]
	typed, err := api.Decode[corev1.Service](cmp.Or(own.Document, own.Live))
	if err != nil || len(typed.Spec.Selector) == 0 {
		return parts
	}

	selector := labels.SelectorFromSet(typed.Spec.Selector)
	for _, it := range p.Items {
		if it.Document.IsZero() || it.Key.Namespace != service.Namespace {
			continue
		}
		template, _ := api.PodTemplate(it.Document)
		if template == nil || !selector.Matches(labels.Set(template.Labels)) {
			continue
		}

		parts[it.Key] = true
		for _, r := range reference.List(it.Document, reference.Pod) {
			parts[r.Target] = true
		}
	}
	return parts
}

// mayGrantAccess reports whether an object may give the pods of a namespace a right or a connection.
func mayGrantAccess(k object.Key, namespace string) bool {
	isRule := k.Group == api.Role.Group || manifest.HasKind(k, api.NetworkPolicy)
	return isRule && (k.Namespace == "" || k.Namespace == namespace)
}

// changesContent reports whether a write changes more than an object's metadata.
func (it *Item) changesContent() bool {
	return it.Action != plan.Update || slices.ContainsFunc(it.Changes, func(c plan.FieldChange) bool { return !diff.Contains(".metadata", c.Path) })
}

// describeMissingRepair is the error for a webhook of the release that the plan leaves as it is.
func describeMissingRepair(it *Item) diag.Diagnostic {
	d := transact.DescribeWebhookFailure(it.BuildWrite(), it.webhookFailure)
	d.Message += ", and the plan does not repair it"
	return d
}

// describeSelfCheck is the error for an object that the webhook itself runs on.
func describeSelfCheck(it *Item) diag.Diagnostic {
	d := transact.DescribeWebhookFailure(it.BuildWrite(), it.webhookFailure)
	d.Message += ", and it needs this change itself"
	d.Hint = "exempt the webhook's own objects with its objectSelector or namespaceSelector, or set its failurePolicy to Ignore; the same apply can do that"
	return d
}
