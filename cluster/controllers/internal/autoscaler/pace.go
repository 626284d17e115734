package autoscaler

import (
	"math"
	"slices"
	"time"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
)

// past is what a new proposal is seen against. It is kept in memory only: after a
// restart the present size counts as the last proposal, so that nothing shrinks
// sooner than it would have.
type past struct {
	proposals []moment
	changes   []moment
}

// moment is a number of replicas, or a change of it, at a time.
type moment struct {
	at time.Time
	n  int32
}

// keep bounds how long the past is remembered, as Kubernetes bounds the windows.
const keep = time.Hour

func (p *past) propose(now time.Time, current, n int32) {
	if len(p.proposals) == 0 {
		p.proposals = append(p.proposals, moment{now, current})
	}
	old := func(m moment) bool { return now.Sub(m.at) > keep }
	p.proposals = append(slices.DeleteFunc(p.proposals, old), moment{now, n})
	p.changes = slices.DeleteFunc(p.changes, old)
}

// within are the proposals of a window, the new one included.
func (p *past) within(now time.Time, window time.Duration) []int32 {
	var out []int32
	for i, m := range p.proposals {
		if now.Sub(m.at) <= window && (window > 0 || i == len(p.proposals)-1) {
			out = append(out, m.n)
		}
	}
	return out
}

// changed adds up what was added, or for sign -1 removed, in a period.
func (p *past) changed(now time.Time, period time.Duration, sign int32) int32 {
	sum := int32(0)
	for _, m := range p.changes {
		if now.Sub(m.at) < period && m.n*sign > 0 {
			sum += m.n * sign
		}
	}
	return sum
}

// pace holds a proposal, the last of p, to the behaviour that is wanted: nothing
// changes for a peak that the window makes up for, nor faster than the policies let
// it.
func pace(b *autoscalingv2.HorizontalPodAutoscalerBehavior, p *past, now time.Time, current int32) int32 {
	up, down := rules(b)
	want := p.proposals[len(p.proposals)-1].n
	want = max(want, min(current, slices.Max(p.within(now, seconds(down.StabilizationWindowSeconds)))))
	want = min(want, max(current, slices.Min(p.within(now, seconds(up.StabilizationWindowSeconds)))))
	switch {
	case want > current:
		return max(current, min(want, limit(up, p, now, current, 1)))
	case want < current:
		return min(current, max(want, limit(down, p, now, current, -1)))
	}
	return want
}

// limit is how far the policies let the number go now.
func limit(r autoscalingv2.HPAScalingRules, p *past, now time.Time, current, sign int32) int32 {
	if r.SelectPolicy != nil && *r.SelectPolicy == autoscalingv2.DisabledPolicySelect {
		return current
	}
	var bounds []int32
	for _, x := range r.Policies {
		start := current - sign*p.changed(now, time.Duration(x.PeriodSeconds)*time.Second, sign)
		change := float64(x.Value)
		if x.Type == autoscalingv2.PercentScalingPolicy {
			change = float64(start) * float64(x.Value) / 100
		}
		bounds = append(bounds, start+sign*int32(math.Ceil(math.Min(change, math.MaxInt32/2))))
	}
	most := r.SelectPolicy == nil || *r.SelectPolicy == autoscalingv2.MaxChangePolicySelect
	if most == (sign > 0) {
		return slices.Max(bounds)
	}
	return slices.Min(bounds)
}

// rules are the wanted behaviour with Kubernetes' defaults.
func rules(b *autoscalingv2.HorizontalPodAutoscalerBehavior) (up, down autoscalingv2.HPAScalingRules) {
	none, five := int32(0), int32(300)
	up = autoscalingv2.HPAScalingRules{StabilizationWindowSeconds: &none, Policies: []autoscalingv2.HPAScalingPolicy{
		{Type: autoscalingv2.PodsScalingPolicy, Value: 4, PeriodSeconds: 15}, {Type: autoscalingv2.PercentScalingPolicy, Value: 100, PeriodSeconds: 15}}}
	down = autoscalingv2.HPAScalingRules{StabilizationWindowSeconds: &five, Policies: []autoscalingv2.HPAScalingPolicy{
		{Type: autoscalingv2.PercentScalingPolicy, Value: 100, PeriodSeconds: 15}}}
	if b != nil {
		override(&up, b.ScaleUp)
		override(&down, b.ScaleDown)
	}
	return up, down
}

func override(r, by *autoscalingv2.HPAScalingRules) {
	if by == nil {
		return
	}
	if by.StabilizationWindowSeconds != nil {
		r.StabilizationWindowSeconds = by.StabilizationWindowSeconds
	}
	if len(by.Policies) > 0 {
		r.Policies = by.Policies
	}
	r.SelectPolicy = by.SelectPolicy
}

func seconds(n *int32) time.Duration { return time.Duration(*n) * time.Second }
