package render

import (
	"fmt"

	"go.yaml.in/yaml/v3"
)

// ParseCUEMode reads how CUE packages are to be evaluated; see lang.Settings.WholeCUE.
func ParseCUEMode(name string) (isWhole bool, err error) {
	if name != "split" && name != "whole" {
		return false, fmt.Errorf("unknown mode %q: want split or whole", name)
	}
	return name == "whole", nil
}

func (r *projectReader) readCUEMode(n *yaml.Node) {
	known := len(r.errs)
	isWhole, err := ParseCUEMode(r.text(n, ".cue"))
	if err != nil && len(r.errs) == known {
		r.fail(nodePos(n), ".cue", err.Error(), "")
	}

	r.p.WholeCUE = isWhole
}
