package lower

import (
	"math"
	"slices"
	"strconv"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render/annotation"
)

// assignWaves puts each generated object into the wave of the first workload that needs
// it, for Argo CD. Writ's planner orders them by itself. The first written documents are the user's.
func assignWaves(c *compiler, written int, edges []edge) {
	if !c.Exported {
		return
	}

	waves := map[object.Key]int{}
	first := math.MaxInt
	for _, d := range c.documents[:written] {
		if template, _ := api.PodTemplate(d.Object); template != nil {
			wave, _ := annotation.ParseWave(d.Object) // check reports an invalid one
			waves[d.Object.Key()] = wave
			first = min(first, wave)
		}
	}
	if len(waves) == 0 {
		return
	}

	warnOfEarlyHooks(c, edges)
	instances := findInstanceWaves(c.state, waves, first)
	for _, d := range c.documents[written:] {
		annotations := d.Object.Meta().Annotations
		wave, isKnown := instances[identifyInstance(d.Object)]
		if !isKnown && !IsPolicy(d.Object) {
			wave, isKnown = waves[ParseConsumer(annotations[AnnotationConsumer])]
		}
		if !isKnown {
			wave = first // no pod starts before the rules about it
		}

		if wave != 0 && annotations[annotation.Wave] == "" {
			c.edit(d.Object.Key(), func(tree map[string]any) {
				descend(tree, "metadata.annotations")[annotation.Wave] = strconv.Itoa(wave)
			})
		}
	}
}

// findInstanceWaves returns the earliest wave of each instance's consumers. Those that are
// instances themselves count as first.
func findInstanceWaves(s access.State, waves map[object.Key]int, first int) map[string]int {
	instances := map[string]int{}
	for _, d := range access.ListDependencies(s, "") {
		if d.Spec.Target.Class == "" || d.TargetService() == nil {
			continue
		}

		wave, isWritten := waves[access.ConsumerKey(d)]
		if !isWritten {
			wave = first
		}

		id := d.Namespace + "/" + d.Spec.Target.Class + "/" + d.TargetService().Name
		if earlier, ok := instances[id]; !ok || wave < earlier {
			instances[id] = wave
		}
	}
	return instances
}

func identifyInstance(o object.Object) string {
	return o.Namespace() + "/" + o.Meta().Annotations[api.AnnotationInstance]
}

// warnOfEarlyHooks names the hooks that Argo CD runs before any wave, and so before their bindings.
func warnOfEarlyHooks(c *compiler, edges []edge) {
	for _, e := range edges {
		consumer := c.documents[c.index[access.ConsumerKey(e.Dependency)]].Object
		hook, _ := annotation.ParseHook(consumer) // check reports an invalid one
		if e.Spec.HasBindingFiles() && slices.Contains(hook.Before, annotation.Install) {
			c.warn("Argo CD runs %s before it creates the binding of %s; make it a Sync hook, in a wave before the other workloads", consumer.Key(), e.Name)
		}
	}
}
