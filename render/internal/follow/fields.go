package follow

import (
	"maps"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render/internal/appset"
	"github.com/writ-dev/writ/render/internal/typo"
)

// specFields has the table for the spec of each kind. A test compares the tables with the
// schemas of package gitopskind.
var specFields = map[kind]fieldTable{
	application:    applicationFields,
	applicationSet: applicationSetFields,

	kustomization:     kustomizationFields,
	helmRelease:       helmReleaseFields,
	fluxInstance:      fluxInstanceFields,
	gitRepository:     gitRepositoryFields,
	ociRepository:     ociRepositoryFields,
	bucket:            bucketFields,
	helmRepository:    helmRepositoryFields,
	helmChart:         helmChartFields,
	externalArtifact:  externalArtifactFields,
	artifactGenerator: artifactGeneratorFields,
}

// fieldTable says how each field of an object, or of the items of a list, is treated.
type fieldTable map[string]fieldRule

// fieldRule is a treatment, a reported or, for a field with fields, a fieldTable.
type fieldRule interface {
	// report warns of what is not followed in a value that is set.
	report(r *resolution, path string, v lang.Value)
}

// treatment is the rule of a field that needs no warning from the table.
type treatment int

const (
	// followed is implemented. It is only for a field that has no fields.
	followed treatment = iota
	// passedOn is handed with all its fields to a tool, or to a generated object.
	passedOn
	// noEffect does not change which objects are built, or their content.
	noEffect
	// reportedByResolver stops a build, so the code that would start it names the field.
	reportedByResolver
)

func (treatment) report(*resolution, string, lang.Value) {}

// reported is the rule of a field that may affect the result and is not implemented. The
// text says what happens instead.
type reported string

func (consequence reported) report(r *resolution, path string, v lang.Value) {
	r.warn(v, path+" is not followed: "+string(consequence), "")
}

func (t fieldTable) report(r *resolution, path string, v lang.Value) {
	for i, item := range v.Items {
		t.report(r, lang.JoinIndex(path, i), item)
	}

	for _, f := range v.Fields {
		if !appset.IsZero(f.Value) {
			t.findRule(f.Name).report(r, lang.JoinField(path, f.Name), f.Value)
		}
	}
}

// findRule also has a rule for the fields of a controller that is newer than the table.
func (t fieldTable) findRule(name string) fieldRule {
	if rule, ok := t[name]; ok {
		return rule
	}
	for known := range t {
		if typo.Resembles(name, known) {
			return noEffect // validation reports it
		}
	}
	return reported("Writ does not know the field, and builds without it")
}

// with returns a table with more fields.
func (t fieldTable) with(more fieldTable) fieldTable {
	all := maps.Clone(t)
	maps.Copy(all, more)
	return all
}

// reportFields warns of the fields that are set and not followed, in the spec of the
// entry point or of an object that it refers to.
func (r *resolution) reportFields(k kind, spec lang.Value) {
	if table, ok := specFields[k]; ok {
		table.report(r, ".spec", spec)
	}
}
