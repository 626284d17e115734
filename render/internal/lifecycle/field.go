package lifecycle

import (
	_ "embed"
	"fmt"
	"strings"
	"sync"
)

//go:generate go run -tags clientset ./genfields -newest 38

//go:embed fields.txt
var fieldsText string

// Field is a field that was added to an existing stable kind after Kubernetes 1.24.
type Field struct {
	// Path is dotted, and has no steps for lists.
	Path string
	// Introduced is the first release that has the field, perhaps behind a feature gate.
	Introduced Release
}

// ListAddedFields returns the added fields of a kind, which the caller must not modify.
// Those of a pod template are listed only for Pod.
func ListAddedFields(apiVersion, kind string) []Field { return loadFields()[apiVersion+" "+kind] }

var loadFields = sync.OnceValue(func() map[string][]Field {
	fields := map[string][]Field{}
	for line := range strings.Lines(fieldsText) {
		if strings.HasPrefix(line, "#") {
			continue
		}

		var apiVersion, kind string
		var f Field
		if _, err := fmt.Sscanf(line, "%s %s .%s 1.%d", &apiVersion, &kind, &f.Path, &f.Introduced); err != nil {
			panic("lifecycle: fields.txt: " + err.Error())
		}
		fields[apiVersion+" "+kind] = append(fields[apiVersion+" "+kind], f)
	}
	return fields
})
