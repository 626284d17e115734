package schedule

import (
	"context"
	"slices"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// servers are the workloads of provisioned instances that the release waits for. These instances
// serve the release's Dependencies, or a changed class updates them. On Kubernetes they are documents.
type servers struct {
	all []object.Key
	// foreign are the servers of instances that the release neither declares nor uses.
	foreign []object.Key
}

func findServers(ctx context.Context, p inputs) (s servers, _ error) {
	var own, pending []object.Key
	for _, it := range p.Items {
		own = append(own, listServers(it)...)
	}
	// A retry and a rollback still answer for the instances that the last apply updated.
	if p.Rollback > 0 || p.Given.Digest == p.Record.Spec.Digest {
		pending = p.Record.Spec.Awaiting
	}

	for _, k := range slices.Concat(own, pending) {
		o, err := p.Cluster.FindListed(ctx, k)
		if err != nil {
			return s, err
		}
		if !o.IsZero() {
			s.all = append(s.all, k)
		}
	}

	for _, it := range p.Provisioned {
		// An instance of another release that is down already must not fail this one.
		if !it.Live.IsZero() && !slices.Contains(s.all, it.Key) && converge.Of(it.Live, converge.View{}).State != converge.Done {
			p.warnings.Add("the provisioned " + it.Key.String() + " is not ready now, so the apply does not wait for it")
			continue
		}
		s.all = append(s.all, it.Key)
	}

	slices.SortFunc(s.all, manifest.CompareKeys)
	s.all = slices.Compact(s.all)
	s.foreign = slices.DeleteFunc(slices.Clone(s.all), func(k object.Key) bool { return slices.Contains(own, k) })
	return s, nil
}

// listServers returns the workloads of the instance that an object declares or uses.
func listServers(it *change.Item) (keys []object.Key) {
	for _, o := range manifest.ReadClosure(it.Result) {
		if k := o.Key(it.Key.Namespace); manifest.HasKind(k, api.Deployment) || manifest.HasKind(k, api.StatefulSet) {
			keys = append(keys, k)
		}
	}
	return keys
}
