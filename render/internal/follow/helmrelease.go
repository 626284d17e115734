package follow

import (
	"cmp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
)

// maxReleaseName is Helm's limit. Flux shortens longer names.
const maxReleaseName = 53

// resolveHelmRelease follows a HelmRelease of Flux.
func (r *resolution) resolveHelmRelease() {
	c := chart{settings: lang.HelmSettings{Release: r.spec.Get("releaseName").Text, Namespace: r.namespace()}}
	c.overrides.Release = &lang.FluxRelease{
		DisabledHooks: listDisabledHooks(r.spec),
		ExemptsHooks:  r.spec.Get("postRenderStrategy").Text == "nohooks",
	}
	readTests(c.overrides.Release, r.spec.Get("test"))
	if !r.findReleaseChart(&c) {
		r.checkReleaseValues()
		return
	}
	name := r.doc.Object.Name()
	if target := r.spec.Get("targetNamespace").Text; target != "" {
		c.settings.Namespace, name = target, target+"-"+name
	}
	if name = cmp.Or(c.settings.Release, name); len(name) > maxReleaseName {
		name = name[:maxReleaseName-13] + "-" + lang.Digest([]byte(name))[:12]
	}
	install := r.spec.Get("install")
	c.settings.Release = name
	c.settings.SkipCRDs = r.skipsCRDs()
	c.settings.SkipSchemaValidation = isTrue(install.Get("disableSchemaValidation")) || isTrue(r.spec.Get("upgrade", "disableSchemaValidation"))
	r.readReleaseValues(&c)
	for _, renderer := range r.spec.Get("postRenderers").Items {
		if fields := readPatches(renderer.Get("kustomize")); len(fields.Fields) > 0 {
			c.overrides.Kustomizations = append(c.overrides.Kustomizations, fields)
		}
	}
	c.overrides.Metadata = pickFields(r.spec.Get("commonMetadata"), "labels", "annotations")
	r.addChart(c)
}

// skipsCRDs reports whether neither an install nor an upgrade creates the chart's CRDs.
func (r *resolution) skipsCRDs() bool {
	install := r.spec.Get("install")
	hasOldSwitch := isTrue(install.Get("skipCRDs")) && r.doc.Object.APIVersion() == helmGroup+"/v2beta1"
	isCreatedLater := strings.HasPrefix(r.spec.Get("upgrade", "crds").Text, "Create")
	return (install.Get("crds").Text == "Skip" || hasOldSwitch) && !isCreatedLater
}

func listDisabledHooks(spec lang.Value) (events []string) {
	for action, event := range map[string]string{"install": "install", "upgrade": "upgrade", "rollback": "rollback", "uninstall": "delete"} {
		if isTrue(spec.Get(action, "disableHooks")) {
			events = append(events, "pre-"+event, "post-"+event)
		}
	}
	slices.Sort(events)
	return events
}

// readValuesReference adds an item of valuesFrom.
func (r *resolution) readValuesReference(c *chart, ref lang.Value) {
	data, name, found := r.findData(ref)
	key, target := cmp.Or(ref.Get("valuesKey").Text, "values.yaml"), ref.Get("targetPath").Text
	v, hasKey := data.Field(key)
	switch isOptional := isTrue(ref.Get("optional")); {
	case !hasKey && isOptional:
		return
	case !hasKey && found:
		r.fail(ref, name+" has no key "+key, "set valuesKey to one of its keys, or set optional: true")
		return
	case !found:
		v = lang.Value{Text: lang.NewUnknown(key), Pos: ref.Pos}
		if name += ", which is not in the repository"; target == "" {
			r.omitValues(c, ref, name)
		} else {
			c.lacks = append(c.lacks, name)
		}
	case v.Text == lang.NewUnknown(key):
		c.lacks = append(c.lacks, name+", which is encrypted")
	}
	if target == "" {
		if v.Text != lang.NewUnknown(key) {
			r.addInlineValues(c, v, isSecret(ref))
		}
		return
	}
	if isSecret(ref) && v.Text != lang.NewUnknown(key) {
		v, c.lacks = maskSecret(key, v), append(c.lacks, "the value of "+name)
	}
	p := lang.Parameter{Name: target, Value: v.Text, Pos: v.Pos}
	if isTrue(ref.Get("literal")) {
		p.Value, p.IsString = escapeParameter(p.Value, `\,[]{}`), true
	} else if n := len(p.Value); n > 1 && p.Value[0] == p.Value[n-1] && strings.ContainsRune(`"'`, rune(p.Value[0])) {
		p.Value, p.IsString = strings.Trim(p.Value, `"'`), true
	}
	c.overrides.Parameters = append(c.overrides.Parameters, p)
}

func readTests(release *lang.FluxRelease, test lang.Value) {
	release.RunsTests = isTrue(test.Get("enable"))
	for _, filter := range test.Get("filters").Items {
		if isTrue(filter.Get("exclude")) {
			release.ExcludedTests = append(release.ExcludedTests, filter.Get("name").Text)
		} else {
			release.IncludedTests = append(release.IncludedTests, filter.Get("name").Text)
		}
	}
}
