package run

import (
	"context"
	"time"

	"github.com/writ-dev/writ/internal/policyprobe"
)

// startProbe tests the network plugin beside the remaining steps.
// The returned function adds the outcome to the result.
func (r *Run) startProbe(ctx context.Context) (await func()) {
	outcome := make(chan policyprobe.Result, 1)
	switch p := r.plan.Probe; {
	case p.LacksNodes:
		outcome <- policyprobe.Result{Reason: "the cluster has no nodes"}
	case r.options.NoWait || r.options.NetworkDelay < 0:
		outcome <- policyprobe.Result{Reason: "the apply does not wait for the network plugin"}
	default:
		o := policyprobe.Options{Namespace: p.Namespace, Image: p.Image, IsOpenShift: p.IsOpenShift, Timeout: time.Minute}
		go func() { outcome <- policyprobe.Run(ctx, r.client, o) }()
	}

	return func() {
		switch result := <-outcome; result.Verdict {
		case policyprobe.NotEnforced:
			r.result.Warnings.Add("the pods are NOT isolated, because the network plugin does not enforce NetworkPolicies: " + result.Reason)
		case policyprobe.Unknown:
			r.result.Warnings.Add("isolation is unverified: " + result.Reason)
		}
	}
}
