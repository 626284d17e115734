package render

import (
	"fmt"
	"path"
	"strings"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
)

// FormatInstance returns one line that declares an instance by name, in the language of a file.
func FormatInstance(d *access.Declaration, file string) string {
	fields := []string{fmt.Sprintf("class: %q", d.Spec.Class)}
	if d.Spec.Params != nil {
		fields = append(fields, "params: "+string(d.Spec.Params.Raw))
	}
	if d.DeletesData() {
		fields = append(fields, `deletionPolicy: "delete"`)
	}
	spec := strings.Join(fields, ", ")

	switch path.Ext(file) {
	case ".cue":
		return fmt.Sprintf("%q: app.#Instance & {name: %[1]q, %s}", d.Name, spec)
	case ".jsonnet", ".libsonnet":
		return fmt.Sprintf("%q: writ.instance(%[1]q, {%s}),", d.Name, spec)
	}
	kind := api.ServiceInstanceKind
	return fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: %q}, spec: {%s}}", kind.APIVersion(), kind.Kind, d.Name, spec)
}
