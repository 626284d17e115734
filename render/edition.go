package render

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// Edition selects a project's defaults by the year of their introduction. A later
// edition includes the earlier ones. The zero Edition adds no defaults.
type Edition int

// Edition2027 makes apps drain before they stop, gives their ports a readiness check,
// and restarts the readers of a changed ConfigMap or Secret. It also makes every command take
// a path's project, target and cluster from writ.yaml, and writ up keep its data between runs.
const Edition2027 Edition = 2027

// editions are the valid editions, oldest first.
var editions = []Edition{Edition2027}

// readEdition reads the field edition of a project file.
func (r *projectReader) readEdition(n *yaml.Node) Edition {
	written := resolved(n).Value

	var known []string
	for _, e := range editions {
		year := strconv.Itoa(int(e))
		if year == written {
			return e
		}
		known = append(known, year)
	}

	message := fmt.Sprintf("unknown edition %q", written)
	if written == "" {
		message = "must be a year"
	}
	r.fail(nodePos(n), ".edition", message, "use "+strings.Join(known, " or ")+", or upgrade Writ if the project needs a later edition")
	return 0
}

// workloadDefault is a default that an edition gives to long-running workloads.
type workloadDefault struct {
	// name identifies the default in api.AnnotationSkipDefaults.
	name  string
	since Edition
	// add returns the workload with the default, or unchanged if that does not apply.
	add func(workload object.Object) (object.Object, error)
}

func (b *Bundle) listWorkloadDefaults() []workloadDefault {
	return []workloadDefault{
		{name: "drain", since: Edition2027, add: addDrain},
		{name: "readiness", since: Edition2027, add: addReadinessProbe},
		{name: "restart", since: Edition2027, add: indexDataSources(b.Documents).addValuesDigest},
	}
}

// WithEdition returns a copy whose documents have the defaults of an edition, and whose
// Digest covers them. b must have all documents of a release. With the zero Edition, or
// with an error, the result is b.
func (b *Bundle) WithEdition(edition Edition) (*Bundle, error) {
	if edition == 0 {
		return b, nil
	}

	defaults := b.listWorkloadDefaults()
	documents := slices.Clone(b.Documents)
	var problems diag.List
	for i, d := range documents {
		if !isLongRunning(d.Object) {
			continue
		}

		skipped, invalid := parseSkippedDefaults(d, defaults)
		problems = append(problems, invalid...)

		for _, rule := range defaults {
			if edition < rule.since || slices.Contains(skipped, rule.name) {
				continue
			}

			workload, err := rule.add(documents[i].Object)
			if err != nil {
				return b, fmt.Errorf("add the %s default to %s: %w", rule.name, d.Object.Key(), err)
			}
			documents[i].Object = workload
		}
	}
	if err := problems.Err(); err != nil {
		return b, err
	}

	result := *b
	result.Edition = edition
	result.Documents = documents
	result.Digest = digest(documents)
	return &result, nil
}

// isLongRunning reports whether a workload replaces its pods when their template changes.
func isLongRunning(o object.Object) bool {
	return api.Deployment.Is(o) || api.StatefulSet.Is(o) || api.DaemonSet.Is(o)
}

// parseSkippedDefaults returns the names in a workload's api.AnnotationSkipDefaults.
func parseSkippedDefaults(d Document, defaults []workloadDefault) (skipped []string, problems diag.List) {
	var known []string
	for _, rule := range defaults {
		known = append(known, rule.name)
	}

	path := api.FieldPath(".metadata.annotations", api.AnnotationSkipDefaults)
	text := d.Object.Meta().Annotations[api.AnnotationSkipDefaults]
	skipped = strings.Fields(strings.ReplaceAll(text, ",", " "))
	for _, name := range skipped {
		if !slices.Contains(known, name) {
			problems = append(problems, diag.Diagnostic{
				Code: api.CodeInvalid, Pos: d.Origin.Field(path), Object: d.Object.Key().String(), Path: path,
				Message: fmt.Sprintf("unknown default %q", name), Hint: "list any of " + strings.Join(known, ", "),
			})
		}
	}
	return skipped, problems
}
