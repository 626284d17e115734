package usage

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/protect"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/cluster/volume"
	"github.com/writ-dev/writ/lang/diag"
)

// FindBystanders names, for each deleted Namespace or CRD, the objects that would
// go with it although the plan does not delete them.
func FindBystanders(ctx context.Context, cluster *state.Snapshot, release plan.Ref, planned []*Object) (map[object.Key][]string, error) {
	deleted := map[object.Key]bool{}
	for _, it := range planned {
		deleted[it.Key] = it.Action == plan.Delete || it.IsTerminating
	}
	bystanders := map[object.Key][]string{}
	for _, it := range planned {
		if it.Action != plan.Delete || !manifest.HasKind(it.Key, api.Namespace) && !manifest.HasKind(it.Key, api.Definition) {
			continue
		}
		found, err := cluster.ReadContents(ctx, it.Live)
		if err != nil {
			return nil, err
		}
		for _, o := range found.Objects {
			describesNamespace := manifest.HasKind(it.Key, api.Namespace) && api.ObservationKind.Is(o)
			isExpendable := protect.FindKeepMarker(o) == "" && (describesNamespace || isDerived(o, deleted) || IsRecordOf(o, release))
			if !deleted[o.Key()] && !isExpendable {
				bystanders[it.Key] = append(bystanders[it.Key], o.Key().String())
			}
		}
		for _, other := range planned {
			crd := api.Definition.Key("", other.Kind.Resource+"."+other.Key.Group)
			if other.Action == plan.Create && (it.Key == crd || it.Key == api.Namespace.Key("", other.Key.Namespace)) {
				bystanders[it.Key] = append(bystanders[it.Key], other.Key.String())
			}
		}
		if found.Unknown != "" {
			bystanders[it.Key] = slices.Insert(bystanders[it.Key], 0, "unknown objects ("+found.Unknown+")")
		}
	}
	return bystanders, nil
}

// isDerived reports whether o exists only because of other objects.
func isDerived(o object.Object, deleted map[object.Key]bool) bool {
	k := o.Key()
	switch {
	case o.Controller() != nil, manifest.HasKind(k, api.Lease):
		return true
	case k.Group == "" && k.Kind == "Endpoints": // it has no owner reference
		return deleted[api.Service.Key(k.Namespace, k.Name)]
	}
	return reference.IsInEveryNamespace(k)
}

// IsRecordOf reports whether o is a part of a release's record or history.
func IsRecordOf(o object.Object, release plan.Ref) bool {
	return o.Namespace() == release.Namespace && record.FindRelease(o) == release.Release
}

// CheckStorageUnused rejects the replacement of a claim or volume that is in use.
// Its deletion would hang, and could not be taken back.
func CheckStorageUnused(ctx context.Context, c api.Client, items []plan.ObjectPlan) error {
	var errs diag.List
	for _, it := range items {
		if it.Action != plan.Replace {
			continue
		}
		users, err := findStorageUsers(ctx, c, it.Base.Live)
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
