package follow

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/testenv"
)

const referenceIntroduction = `<!-- Generated from the tables in render/internal/follow by 'make docs'. Do not edit. -->
# Flux and Argo CD fields

When Writ [checks or reviews a repository](flux-and-argo-cd.md), it treats each field in the spec of these kinds in one of three ways:

- **Followed:** Writ builds the objects as the controller would.
- **Reported:** The field may change the result, but Writ does not implement it. Writ warns with ` + "`NotFollowed`" + ` if the field matters to the build, and also for a field that is newer than this page.
- **No effect:** The field does not change which objects are built, or their content.

A name stands for all fields below it, and for every item of a list. Writ also reads ` + "`.sourceignore` and `.argocd-source` files, `kustomize.buildOptions` and the `*.enable` keys of `argocd-cm`, and the git generator's settings in `argocd-cmd-params-cm`" + `.
`

func TestFieldReferenceIsCurrent(t *testing.T) {
	page := bytes.NewBufferString(referenceIntroduction)
	kinds := slices.SortedFunc(maps.Keys(specFields), func(a, b kind) int {
		return cmp.Or(strings.Compare(a.group, b.group), strings.Compare(a.name, b.name))
	})

	for _, k := range kinds {
		fmt.Fprintf(page, "\n## %s\n\nThe API group is `%s`.\n\n| In | Followed | Reported | No effect |\n|---|---|---|---|\n", k.name, k.group)
		writeRows(page, "spec", specFields[k], map[string]fieldTable{})
	}
	testenv.CompareGenerated(t, "../../../docs/flux-and-argo-cd-fields.md", page.Bytes())
}

// writeRows prints a row for a table, and for each table below it that is not wholly followed.
// written holds the tables of the earlier rows, by their paths.
func writeRows(page *bytes.Buffer, path string, table fieldTable, written map[string]fieldTable) {
	for _, earlier := range slices.Sorted(maps.Keys(written)) {
		if reflect.DeepEqual(written[earlier], table) {
			fmt.Fprintf(page, "| `%s` | As in `%s` | | |\n", path, earlier)
			return
		}
	}
	written[path] = table

	var followedNames, reportedNames, inertNames, nested []string
	for _, name := range slices.Sorted(maps.Keys(table)) {
		rule := table[name]
		quoted := "`" + name + "`"
		consequence, isExplained := rule.(reported)
		_, hasFields := rule.(fieldTable)

		switch {
		case isWhollyFollowed(rule):
			followedNames = append(followedNames, quoted)
		case hasFields:
			nested = append(nested, name)
		case isExplained:
			reportedNames = append(reportedNames, quoted+" ("+string(consequence)+")")
		case rule == noEffect:
			inertNames = append(inertNames, quoted)
		default:
			reportedNames = append(reportedNames, quoted)
		}
	}

	fmt.Fprintf(page, "| `%s` | %s | %s | %s |\n", path, strings.Join(followedNames, ", "), strings.Join(reportedNames, ", "), strings.Join(inertNames, ", "))
	for _, name := range nested {
		writeRows(page, path+"."+name, table[name].(fieldTable), written)
	}
}

func isWhollyFollowed(rule fieldRule) bool {
	table, hasFields := rule.(fieldTable)
	if !hasFields {
		return rule == followed || rule == passedOn
	}

	for _, field := range table {
		if !isWhollyFollowed(field) {
			return false
		}
	}
	return true
}
