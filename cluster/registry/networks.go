package registry

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// networksKey names the record whose annotations hold the cluster's address
// ranges. A cluster with the default ranges has none.
var networksKey = pool{name: "networks"}.key("cluster")

func (t *tx) readNetworks() api.Networks {
	if o, ok := t.get(networksKey); ok {
		return api.ReadNetworks(o.Meta().Annotations)
	}
	return api.DefaultNetworks()
}

// annotateNetworks is the inverse of api.ReadNetworks.
func annotateNetworks(tree map[string]any, n api.Networks) {
	annotations := child(metadata(tree), "annotations")
	annotations[api.AnnotationPodNetwork], annotations[api.AnnotationServiceNetwork] = n.Pods.String(), n.Services.String()
}

// SetNetworks stores the cluster's address ranges; a zero range stays as it is.
// They cannot change while there is a Node or a Service with an address. Call it
// before the registry serves.
func (r *Registry) SetNetworks(ctx context.Context, want api.Networks) error {
	_, _, errs := r.As(System).commit(ctx, []op{func(t *tx) (outcome, error) {
		have := t.readNetworks()
		next := api.Networks{Pods: cmp.Or(want.Pods, have.Pods), Services: cmp.Or(want.Services, have.Services)}
		if err := next.Validate(); err != nil || next == have {
			return outcome{}, err
		}
		if t.hasAtLeast(1, "", api.Node.Kind, "") || t.hasAtLeast(1, recordGroup, recordKind, poolClusterIP) {
			return outcome{}, fmt.Errorf("this cluster has Nodes or Services in --pod-cidr %s and --service-cidr %s; omit the flags, or use a new data directory", have.Pods, have.Services)
		}
		tree := newRecord(networksKey)
		annotateNetworks(tree, next)
		t.stageRecord(tree)
		return outcome{}, nil
	}}, false)
	return cmp.Or(errs...)
}

func (t *tx) hasAtLeast(n int, group, kind, namespace string) bool {
	for range t.each(group, kind, namespace) {
		if n--; n == 0 {
			return true
		}
	}
	return false
}

// validateExternalRange rejects an external CIDR inside the cluster's own ranges.
func (t *tx) validateExternalRange(dependency object.Object) error {
	d, err := api.Decode[api.Dependency](dependency)
	if err != nil || d.Spec.Target.External == nil {
		return err
	}
	prefix, _ := netip.ParsePrefix(d.Spec.Target.External.CIDR)
	if r, reserved := t.readNetworks().FindReserved(prefix); reserved {
		return invalid(api.DependencyKind, d.Name, problem(api.CodeExternal, ".spec.target.external.cidr", "%s is reserved for %s; depend on a Service instead", r.Prefix, r.Use))
	}
	return nil
}
