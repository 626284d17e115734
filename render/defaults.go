package render

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang/diag"
)

// The names of the defaults in api.AnnotationSkipDefaults.
const (
	defaultDrain     = "drain"
	defaultReadiness = "readiness"
	defaultRestart   = "restart"
)

// WithDefaults returns a copy whose long-running workloads have Writ's defaults: those behind a
// Service drain and get a readiness check.
// b must have all documents of a release. A workload that has been through it stays as it is,
// and the Digest stays that of the sources. With an error, the result is b.
func (b *Bundle) WithDefaults() (*Bundle, error) {
	services := sync.OnceValue(func() serviceIndex { return indexServices(b.Documents) })

	result := *b
	result.Documents = slices.Clone(b.Documents)
	var problems diag.List
	for i := range result.Documents {
		d := &result.Documents[i]
		if !isLongRunning(d.Object) || !d.Origin.Written.IsZero() {
			continue
		}
		problems = append(problems, checkSkippedDefaults(*d)...)

		tree := d.Object.Tree()
		template := reference.Node{Value: tree}.Get("spec.template")
		services().addServingDefaults(d.Object, template)
		d.Origin.Written = d.Object
		var err error
		if d.Object, err = object.FromTree(tree); err != nil {
			return b, fmt.Errorf("add the defaults to %s: %w", d.Origin.Written.Key(), err)
		}
	}

	if err := problems.Err(); err != nil {
		return b, err
	}
	return &result, nil
}

// WithholdDefaults returns the document with the defaults that its previous version has, in place
// of those from [Bundle.WithDefaults]. previous may be zero. What the user wrote stays as it is.
func (d Document) WithholdDefaults(previous object.Object) (object.Object, error) {
	if d.Origin.Written.IsZero() {
		return d.Object, nil
	}

	tree := d.Object.Tree()
	template := reference.Node{Value: tree}.Get("spec.template")
	written := reference.Node{Value: d.Origin.Written.Tree()}.Get("spec.template")
	var old reference.Node
	if !previous.IsZero() {
		old = reference.Node{Value: previous.Tree()}.Get("spec.template")
	}

	for _, container := range template.Find("spec.containers") {
		name := container.Text("name")
		restoreServingDefaults(d.Object, container, findContainer(written, name), findContainer(old, name))
	}
	if !written.Has("spec."+graceField) && !old.Has("spec."+graceField) {
		template.Get("spec").Remove(graceField)
	}
	return object.FromTree(tree)
}

func findContainer(template reference.Node, name string) reference.Node {
	for _, container := range template.Find("spec.containers") {
		if container.Text("name") == name {
			return container
		}
	}
	return reference.Node{}
}

// isLongRunning reports whether a workload replaces its pods when their template changes.
func isLongRunning(o object.Object) bool {
	return api.Deployment.Is(o) || api.StatefulSet.Is(o) || api.DaemonSet.Is(o)
}

// RestartsForValues reports whether a workload replaces its pods for new ConfigMap and Secret values.
func RestartsForValues(o object.Object) bool {
	return isLongRunning(o) && !skipsDefault(o, defaultRestart)
}

func listSkippedDefaults(workload object.Object) []string {
	return strings.Fields(strings.ReplaceAll(workload.Meta().Annotations[api.AnnotationSkipDefaults], ",", " "))
}

func skipsDefault(workload object.Object, name string) bool {
	return slices.Contains(listSkippedDefaults(workload), name)
}

func checkSkippedDefaults(d Document) (problems diag.List) {
	known := []string{defaultDrain, defaultReadiness, defaultRestart}
	path := api.FieldPath(".metadata.annotations", api.AnnotationSkipDefaults)
	for _, name := range listSkippedDefaults(d.Object) {
		if !slices.Contains(known, name) {
			problems = append(problems, diag.Diagnostic{
				Code: api.CodeInvalid, Pos: d.Origin.Field(path), Object: d.Object.Key().String(), Path: path,
				Message: fmt.Sprintf("unknown default %q", name), Hint: "list any of " + strings.Join(known, ", "),
			})
		}
	}
	return problems
}
