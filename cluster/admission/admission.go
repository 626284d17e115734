// Package admission decides whether an object may be stored, and in what
// form. It is pure: the API server and the compiler call the same functions
// and reach the same verdict.
//
// The order is Strict (is this JSON of that kind at all),
// Default (fill in what the author left out), Reserved (for writers other than
// the cluster itself), Validate. All of them report every problem they see,
// not the first.
//
// Validation has two stages. Kubernetes' rules apply to every target; see
// ValidateForKubernetes. ValidateForWrit then rejects by name the fields that
// Writ does not support. Each kind has one strategy record, in a kind_*.go file;
// the supported pod fields are listed in supported_*.go.
//
// Rules that need to see other objects are not here: dependency rules are in
// cluster/access, preconditions and allocation in cluster/registry.
package admission

import (
	"github.com/writ-dev/writ/cluster/api"
)

// Problem is one reason to refuse an object.
type Problem = api.Problem
