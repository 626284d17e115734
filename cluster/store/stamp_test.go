package store

import (
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/object"
)

func TestStampRefuses(t *testing.T) {
	k := object.Key{Kind: "ConfigMap", Namespace: "default", Name: "a"}
	const head = `"apiVersion":"v1","kind":"ConfigMap"`
	for name, test := range map[string]struct{ doc, want string }{
		"array":             {`[]`, "JSON object"},
		"empty":             {``, "JSON object"},
		"cut short":         {`{` + head + `,"metadata":{"name":"a"`, "JSON"},
		"metadata a string": {`{` + head + `,"metadata":"a"}`, ".metadata: must be an object"},
		"metadata twice":    {`{` + head + `,"metadata":{"name":"a","namespace":"default"},"metadata":{"resourceVersion":"3"}}`, "duplicate metadata"},
		"metadata in capitals": {`{` + head + `,"metadata":{"name":"a","namespace":"default"},"METADATA":{"resourceVersion":"3"}}`,
			"duplicate metadata"},
		"version twice": {`{` + head + `,"metadata":{"name":"a","namespace":"default","resourceVersion":"3","resourceVersion":"4"}}`, "duplicate metadata"},
		"other object":  {`{` + head + `,"metadata":{"name":"b","namespace":"default"}}`, "the document is ConfigMap default/b"},
		"trailing data": {`{` + head + `,"metadata":{"name":"a","namespace":"default"}} x`, "invalid character"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := stamp(k, []byte(test.doc), 7)
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("error %v, want one with %q", err, test.want)
			}
		})
	}
}
