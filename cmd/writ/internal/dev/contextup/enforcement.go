package contextup

import (
	"context"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/isolate"
	"github.com/writ-dev/writ/internal/policyprobe"
)

// reportEnforcement says whether undeclared connections can be refused. Writ's own cluster
// always refuses them.
func (s *session) reportEnforcement(ctx context.Context) {
	if !s.copy.Cluster.IsKubernetes() {
		return
	}

	if !s.lock.IsNew {
		if err := policyprobe.DeleteLeftovers(ctx, s.copy.Cluster.Direct, s.copy.Namespace); err != nil && ctx.Err() == nil {
			s.UI.Step("warning", "%v", err)
		}
	}

	result := policyprobe.Run(ctx, s.copy.Cluster.Direct, policyprobe.Options{
		Namespace: s.copy.Namespace, Image: s.options.BusyBox, Labels: map[string]string{isolate.Label: s.copy.Name},
	})
	reason := terminal.Sanitize(result.Reason)
	switch {
	case ctx.Err() != nil:
	case result.Verdict == policyprobe.Enforced:
		s.UI.Step("policies", "this cluster enforces NetworkPolicies")
	case result.Verdict == policyprobe.NotEnforced:
		s.UI.Step("policies", "this cluster does NOT enforce NetworkPolicies, so undeclared connections work here: %s", reason)
	default:
		s.UI.Step("policies", "unknown whether this cluster enforces NetworkPolicies: %s", reason)
	}
}
