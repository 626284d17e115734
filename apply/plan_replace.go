package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/risk"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/lang/diag"
)

// inPlace ends the reason of a replacement, after the field's path.
const inPlace = " cannot be changed in place"

// planReplacements turns the updates that err rejects for an immutable field into
// replacements, and reports whether there are any. The next dry run finds the
// other errors again.
func (p *planner) planReplacements(err error, items []*item) bool {
	replaced := map[*item]bool{}
	for _, c := range causesOf(err) {
		if !apierrors.IsInvalid(err) || c.operation < 0 || c.operation >= len(items) {
			continue
		}
		it := items[c.operation]
		if it.Action == Update || replaced[it] {
			it.rejection = append(it.rejection, c.diagnostic(it))
		}
		// A CRD's transition rule can have any message. It shows in that a
		// creation of the same document passes.
		if it.Action != Update || !isReplaceable(it.kind) || !it.kind.Custom && (c.code != api.CodeImmutable || c.path == "") {
			continue
		}
		p.markReplaced(it, cmp.Or(c.path, "it"))
		if it.kind.Custom {
			it.Why += " (" + c.message + ")"
		}
		replaced[it] = true
	}
	return len(replaced) > 0
}

// planHeadlessReplacements replaces the Services that stop being headless. A server accepts that
// update, and leaves them headless.
func (p *planner) planHeadlessReplacements() {
	for _, it := range p.items {
		if it.Action == Update && risk.StopsBeingHeadless(it.live, it.Object) {
			p.markReplaced(it, ".spec.clusterIP")
		}
	}
}

// markReplaced turns an update into a replacement, because of an immutable field.
func (p *planner) markReplaced(it *item, path string) {
	it.Action = Replace
	it.immutable = path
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
func (p *planner) listTransitionErrors() error {
	var errs diag.List
	for _, it := range p.items {
		if it.Action == Replace && it.kind.Custom {
			errs = append(errs, it.rejection...)
		}
	}
	return errs.Err()
}

// checkStorageUnused rejects the replacement of a claim or volume that is in use.
// Its deletion would hang, and could not be taken back.
func checkStorageUnused(ctx context.Context, c api.Client, items []*item) error {
	var errs diag.List
	for _, it := range items {
		if it.Action != Replace {
			continue
		}
		users, err := findStorageUsers(ctx, c, it.live)
		if err != nil {
			return err
		}
		if len(users) > 0 {
			errs = append(errs, diag.Diagnostic{
				Code: "REPLACE", Pos: it.Pos, Object: it.Key.String(),
				Message: fmt.Sprintf("%s, and it cannot be replaced while %s uses it", it.Why, display.ListSome(users)),
				Hint:    "undo the change, or first remove what uses it; then " + protect.DescribeDataLoss(it.Key),
			})
		}
	}
	return errs.Err()
}

func findStorageUsers(ctx context.Context, c api.Client, o object.Object) (users []string, err error) {
	if api.PersistentVolume.Is(o) {
		v, err := api.Decode[corev1.PersistentVolume](o)
		if err != nil || v.Status.Phase != corev1.VolumeBound || v.Spec.ClaimRef == nil {
			return nil, err
		}
		return []string{api.PersistentVolumeClaim.Key(v.Spec.ClaimRef.Namespace, v.Spec.ClaimRef.Name).String()}, nil
	}
	if !api.PersistentVolumeClaim.Is(o) {
		return nil, nil
	}
	pods, err := request.ListVisible(ctx, c, api.Pod, o.Namespace())
	for _, p := range pods {
		if pod, err := api.Decode[corev1.Pod](p); err != nil || volume.HoldsClaim(pod, o.Name()) {
			users = append(users, p.Key().String())
		}
	}
	return users, err
}
