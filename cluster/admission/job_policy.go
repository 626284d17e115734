package admission

import (
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/indexset"
)

// Kubernetes' limits, which bound the size of a Job and its status.
const (
	maxJobRules, maxExitCodes = 20, 255
	maxIndexesText            = 64 << 10
	// maxIndexes bounds parallelism and failed indexes, and maxIndexesOfLargeJob
	// does if there are more completions than that.
	maxIndexes, maxIndexesOfLargeJob = 100_000, 10_000
)

func isIndexedJob(s *batchv1.JobSpec) bool {
	return deref(s.CompletionMode) == batchv1.IndexedCompletion
}

func (p *problems) limitNumber(at string, n *int32, limit int, context string) {
	if n != nil && int(*n) > limit {
		p.invalid(at, "must be at most %d%s, got %d", limit, context, *n)
	}
}

func (p *problems) limitItems(at string, n, limit int) {
	if n > limit {
		p.invalid(at, "must have at most %d items, got %d", limit, n)
	}
}

func (p *problems) validateIndexing(at string, s *batchv1.JobSpec) {
	if s.MaxFailedIndexes != nil && s.BackoffLimitPerIndex == nil {
		p.add(api.CodeRequired, at+".backoffLimitPerIndex", "", "is required with maxFailedIndexes")
	}
	if !isIndexedJob(s) {
		requireIndexed := func(field string, isSet bool) {
			if isSet {
				p.add(api.CodeInvalid, at+field, "use completionMode: Indexed", "requires completionMode Indexed")
			}
		}
		requireIndexed(".backoffLimitPerIndex", s.BackoffLimitPerIndex != nil)
		requireIndexed(".successPolicy", s.SuccessPolicy != nil)
		return
	}
	if s.Completions == nil {
		p.add(api.CodeRequired, at+".completions", "", "is required with completionMode Indexed")
		return
	}
	completions, limit := int(*s.Completions), maxIndexes
	if completions > maxIndexes && s.BackoffLimitPerIndex != nil {
		if limit = maxIndexesOfLargeJob; s.MaxFailedIndexes == nil {
			p.add(api.CodeRequired, at+".maxFailedIndexes", "", "is required with backoffLimitPerIndex and more than %d completions", maxIndexes)
		}
	}
	p.limitNumber(at+".parallelism", s.Parallelism, limit, " in this Indexed Job")
	p.limitNumber(at+".maxFailedIndexes", s.MaxFailedIndexes, min(limit, completions), " with these completions")
	if s.SuccessPolicy != nil {
		p.validateSuccessRules(at+".successPolicy.rules", s.SuccessPolicy.Rules, completions)
	}
}

func (p *problems) validateSuccessRules(at string, rules []batchv1.SuccessPolicyRule, completions int) {
	if len(rules) == 0 {
		p.required(at, "")
	}
	p.limitItems(at, len(rules), maxJobRules)
	for i, rule := range rules {
		path, candidates := api.IndexPath(at, i), completions
		if rule.SucceededCount == nil && rule.SucceededIndexes == nil {
			p.add(api.CodeRequired, path, "", "must have succeededCount or succeededIndexes")
		}
		if text := rule.SucceededIndexes; text != nil {
			switch indexes, err := indexset.Parse(*text); {
			case len(*text) > maxIndexesText:
				p.invalid(path+".succeededIndexes", "must have at most %d characters", maxIndexesText)
			case err != nil:
				p.add(api.CodeInvalid, path+".succeededIndexes", "use a list such as 0,2-4", "%v", err)
			case indexes.End() > completions:
				p.invalid(path+".succeededIndexes", "index %d is not below completions", indexes.End()-1)
			default:
				candidates = indexes.Len()
			}
		}
		p.validateCount(path+".succeededCount", rule.SucceededCount)
		p.limitNumber(path+".succeededCount", rule.SucceededCount, candidates, " (the number of indexes)")
	}
}

func (p *problems) validateFailurePolicy(at string, s *batchv1.JobSpec) {
	if deref(s.PodReplacementPolicy) == batchv1.TerminatingOrFailed {
		p.add(api.CodeInvalid, at+".podReplacementPolicy", "remove it", "must be Failed with podFailurePolicy")
	}
	at += ".podFailurePolicy"
	if s.Template.Spec.RestartPolicy != corev1.RestartPolicyNever {
		p.add(api.CodeInvalid, at, "use restartPolicy: Never", "requires restartPolicy Never")
	}
	p.limitItems(at+".rules", len(s.PodFailurePolicy.Rules), maxJobRules)
	for i, rule := range s.PodFailurePolicy.Rules {
		path := api.IndexPath(at+".rules", i)
		p.requireValue(path+".action", string(rule.Action))
		if rule.Action == batchv1.PodFailurePolicyActionFailIndex && s.BackoffLimitPerIndex == nil {
			p.invalid(path+".action", "FailIndex requires backoffLimitPerIndex")
		}
		p.requireOne(path, map[string]bool{"onExitCodes": rule.OnExitCodes != nil, "onPodConditions": len(rule.OnPodConditions) > 0})
		if rule.OnExitCodes != nil {
			p.validateExitCodes(path+".onExitCodes", rule.OnExitCodes, &s.Template.Spec)
		}
		p.limitItems(path+".onPodConditions", len(rule.OnPodConditions), maxJobRules)
		for j, pattern := range rule.OnPodConditions {
			p.requireName(api.IndexPath(path+".onPodConditions", j)+".type", string(pattern.Type), content.IsLabelKey)
		}
	}
}

func (p *problems) validateExitCodes(at string, on *batchv1.PodFailurePolicyOnExitCodesRequirement, pod *corev1.PodSpec) {
	p.requireValue(at+".operator", string(on.Operator))
	if name := on.ContainerName; name != nil && !slices.ContainsFunc(slices.Concat(pod.InitContainers, pod.Containers), func(c corev1.Container) bool { return c.Name == *name }) {
		p.add(api.CodeNotFound, at+".containerName", "", "the pod has no container named %q", *name)
	}
	at += ".values"
	if len(on.Values) == 0 {
		p.required(at, "")
	}
	p.limitItems(at, len(on.Values), maxExitCodes)
	for i, code := range on.Values {
		switch path := api.IndexPath(at, i); {
		case code == 0 && on.Operator == batchv1.PodFailurePolicyOnExitCodesOpIn:
			p.invalid(path, "must not be 0 with the operator In")
		case i > 0 && code == on.Values[i-1]:
			p.duplicate(path, code)
		case i > 0 && code < on.Values[i-1]:
			p.invalid(at, "must be in ascending order")
		}
	}
}
