package ui

import (
	"context"
	"time"

	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/api"
)

// readCanary returns a Deployment's canary: its settings, its current step, and the last failure.
func (s *server) readCanary(ctx context.Context, r request) (view, error) {
	v := view{Empty: "None is declared. Add the field canary to the app."}
	live, err := s.Client.Get(ctx, r.Key)
	if err != nil {
		return v, err
	}
	if state, _ := diagnose.DescribeCanary(live, time.Now()); state != "" {
		v.addRow(cell{Text: "Held at", Class: "dim"}, cell{Text: state, Detail: "It advances only while an apply or sync is running.", Class: toneWarning})
	}
	k, _, err := s.findRelease(ctx, r.Key)
	if k.Name != "" {
		stored, err := s.Client.Get(ctx, k)
		if err != nil {
			return v, err
		}
		if spec, err := api.DecodeReleaseSpec(stored); err == nil && spec.Canary.HasFailed(r.Key) {
			c := spec.Canary
			v.addRow(cell{Text: "Failed", Class: "dim"}, cell{Text: c.Failure, Detail: formatAge(c.FailedAt.Time).Text, Class: toneBad})
		}
	}
	if text, ok := live.Meta().Annotations[api.AnnotationCanary]; ok {
		v.addRow(cell{Text: "Settings", Class: "dim"}, cell{Text: text, Class: "code"})
	}
	return v, err
}

// hasHeldDeployment reads a release's Deployments, because an abandoned canary is ended
// without a write of the release.
func (s *server) hasHeldDeployment(ctx context.Context, r *api.Release) bool {
	for _, item := range r.Spec.Inventory {
		if item.Group != api.Deployment.Group || item.Kind != api.Deployment.Kind {
			continue
		}
		live, err := s.Client.Get(ctx, api.Deployment.Key(item.Namespace, item.Name))
		if state, _ := diagnose.DescribeCanary(live, time.Now()); err == nil && state != "" {
			return true
		}
	}
	return false
}
