package lower

import (
	"bytes"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
)

// BatchClass is the PriorityClass of batch pods. It is not generated: it would belong
// to one of the releases that need it, and a tenant may not create it.
const BatchClass = "writ-batch"

// HintBatchClass says how a cluster gets BatchClass.
const HintBatchClass = "create it once per cluster with 'kubectl create priorityclass " + BatchClass + " --value=-10 --preemption-policy=Never'"

// compileBatchTier gives batch pods a low priority, and keeps their disruptions from
// counting as a Job's failures. Their requests stay.
func compileBatchTier(c *compiler) {
	for _, d := range c.documents {
		if !bytes.Contains(d.Object.JSON(), []byte(api.AnnotationTier)) {
			continue // without decoding it
		}
		template, path := api.PodTemplate(d.Object)
		if template == nil || template.Annotations[api.AnnotationTier] != api.TierBatch {
			continue
		}
		k := d.Object.Key()
		c.edit(k, func(tree map[string]any) {
			if template.Spec.PriorityClassName == "" {
				descend(tree, path+".spec")["priorityClassName"] = BatchClass
				warnOfMissingBatchClass(c)
			}
			switch {
			case !api.Job.Is(d.Object) && !api.CronJob.Is(d.Object):
			case template.Spec.RestartPolicy == corev1.RestartPolicyNever:
				ignoreDisruptions(descend(tree, strings.TrimSuffix(path, ".template")+".podFailurePolicy"))
			default:
				c.warn("%s: Kubernetes counts evictions of its batch pods as failures; set the restart policy to Never", k)
			}
		})
	}
}

// ignoreDisruptions puts the rule that ignores them first in a pod failure policy.
func ignoreDisruptions(policy map[string]any) {
	rule := map[string]any{"action": "Ignore", "onPodConditions": []any{map[string]any{"type": string(corev1.DisruptionTarget), "status": "True"}}}
	rules, _ := policy["rules"].([]any)
	policy["rules"] = slices.Insert(slices.DeleteFunc(rules, func(r any) bool { return reflect.DeepEqual(r, rule) }), 0, any(rule))
}

// warnOfMissingBatchClass leaves the warning to the plan if there is a cluster.
func warnOfMissingBatchClass(c *compiler) {
	if c.Facts.IsOffline() && !c.has(api.PriorityClass.Key("", BatchClass)) {
		c.warn("batch pods cannot start without the PriorityClass %s; %s", BatchClass, HintBatchClass)
	}
}
