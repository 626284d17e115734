package volume

import (
	"strconv"
	"strings"
)

// IsFromTemplate reports whether a claim has a name that a StatefulSet gives to the claims
// of one of its templates.
func IsFromTemplate(claim, set, template string) bool {
	ordinal, hasPrefix := strings.CutPrefix(claim, template+"-"+set+"-")
	_, err := strconv.ParseUint(ordinal, 10, 32)
	return hasPrefix && err == nil
}
