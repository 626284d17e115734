package follow

import (
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render/internal/content"
)

// The values of a chart that is not rendered are read with a copy of the resolution, whose
// findings about rendering do not apply. Values that are fields of the entry point, and the
// syntax of embedded ones, are checked with their document.

// checkSourceValues checks the values of an Application's source that has no build.
func (r *resolution) checkSourceValues(source lang.Value) {
	var c chart
	trial := *r
	trial.addValueFiles(&c, source, "")
	if helm := source.Get("helm"); helm.Get("values").Text != "" && helm.Get("valuesObject").Kind != lang.Object {
		trial.addInlineValues(&c, helm.Get("values"), false)
	}

	r.warnings = append(r.warnings, content.CheckValues(c.overrides.Values)...)
	r.accounted = append(r.accounted, c.settings.Values...)
	for _, name := range c.settings.Values {
		errs, warnings := content.CheckValuesFile(r.tree.FS, name)
		r.errors = append(r.errors, errs...)
		r.warnings = append(r.warnings, warnings...)
	}
}

// checkReleaseValues checks the ConfigMaps of a HelmRelease that has no build.
func (r *resolution) checkReleaseValues() {
	var c chart
	trial := *r
	for _, ref := range r.spec.Get("valuesFrom").Items {
		key := object.Key{Kind: ref.Get("kind").Text, Namespace: r.namespace(), Name: ref.Get("name").Text}
		r.unrendered = append(r.unrendered, reference{key, ref})
		if !isSecret(ref) {
			trial.readValuesReference(&c, ref)
		}
	}
	r.warnings = append(r.warnings, content.CheckValues(c.overrides.Values)...)
}
