package render

import (
	"fmt"

	"go.yaml.in/yaml/v3"
)

// ParseJsonnetEvaluator reads the name of a Jsonnet evaluator, and reports whether it is
// the reference; see lang.Settings.ReferenceJsonnet.
func ParseJsonnetEvaluator(name string) (isReference bool, err error) {
	if name != "writ" && name != "go-jsonnet" {
		return false, fmt.Errorf("unknown evaluator %q: want writ or go-jsonnet", name)
	}
	return name == "go-jsonnet", nil
}

func (r *projectReader) readJsonnetEvaluator(n *yaml.Node) {
	known := len(r.errs)
	isReference, err := ParseJsonnetEvaluator(r.text(n, ".jsonnet"))
	if r.p.ReferenceJsonnet = isReference; err != nil && len(r.errs) == known {
		r.fail(nodePos(n), ".jsonnet", err.Error(), "")
	}
}
