package change

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/risk"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang/diag"
)

// inPlace ends the reason of a replacement, after the field's path.
const inPlace = " cannot be changed in place"

// planReplacements turns the updates that err rejects for an immutable field into
// replacements, and reports whether there are any. The next dry run finds the
// other errors again.
func (p *validator) planReplacements(err error, t *trial) bool {
	replaced := map[*Item]bool{}
	for it, c := range t.listRefused(err) {
		if !apierrors.IsInvalid(err) {
			break
		}

		if it.Action == plan.Update || replaced[it] {
			it.Rejection = append(it.Rejection, c.Describe(it.BuildWrite()))
		}
		// A CRD's transition rule can have any message. It shows in that a
		// creation of the same document passes.
		if it.Action != plan.Update || !isReplaceable(it.Kind) || !it.Kind.Custom && (c.Code != api.CodeImmutable || c.Path == "") {
			continue
		}
		p.markReplaced(it, cmp.Or(c.Path, "it"))
		if it.Kind.Custom {
			it.Why += " (" + c.Message + ")"
		}
		replaced[it] = true
	}
	return len(replaced) > 0
}

// planHeadlessReplacements replaces the Services that stop being headless. A server accepts that
// update, and leaves them headless.
func (p *validator) planHeadlessReplacements() {
	for _, it := range p.Items {
		if it.Action == plan.Update && risk.StopsBeingHeadless(it.Live, it.Object) {
			p.markReplaced(it, ".spec.clusterIP")
		}
	}
}

// markReplaced turns an update into a replacement, because of an immutable field.
func (p *validator) markReplaced(it *Item, path string) {
	it.Action = plan.Replace
	it.Immutable = path
	it.Why = path + inPlace
	if it.KeepsPods {
		it.Why += "; its pods keep running"
	} else {
		it.Lost = lost(it)
	}

	it.Transfer = nil
}

// isReplaceable excludes the kinds whose deletion takes unrelated objects along.
func isReplaceable(k api.Kind) bool {
	return !k.System && !slices.Contains([]schema.GroupVersionKind{api.Namespace.GVK(), api.Node.GVK(), api.Definition.GVK()}, k.GVK())
}

// listTransitionErrors returns why custom resources cannot be updated, for when they cannot be
// replaced either.
func (p *validator) listTransitionErrors() error {
	var errs diag.List
	for _, it := range p.Items {
		if it.Action == plan.Replace && it.Kind.Custom {
			errs = append(errs, it.Rejection...)
		}
	}
	return errs.Err()
}

// lost tells what is gone for good when an object is replaced.
func lost(it *Item) []string {
	out := []string{"its UID", "its status"}
	switch it.Kind.GVK() {
	case api.Deployment.GVK(), api.DaemonSet.GVK(), api.StatefulSet.GVK():
		out = append(out, "its rollout history")
	case api.Job.GVK():
		out = append(out, "its completions")
	case api.Service.GVK():
		if s, err := api.Decode[corev1.Service](it.Live); err == nil && s.Spec.ClusterIP != "" && s.Spec.ClusterIP != corev1.ClusterIPNone {
			out = append(out, "its address "+s.Spec.ClusterIP)
		}
	}
	return out
}
