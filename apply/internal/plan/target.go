package plan

import (
	"fmt"
	"strings"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/object"
)

// Target is a type of cluster.
type Target string

// The supported targets.
const (
	// Writ is a Writ cluster, where a commit is one transaction. It is the zero Target.
	Writ Target = ""
	// Kube is a Kubernetes cluster, where objects are applied individually. It requires
	// a client from [github.com/writ-dev/writ/apply/kube].
	Kube Target = "kube"
)

// FormatFlag returns what the command writ needs appended to select the target. It is
// empty or begins with a space.
func (t Target) FormatFlag() string {
	if t == Writ {
		return ""
	}
	return " --target " + string(t)
}

// IsTransactional reports whether a commit succeeds or fails as a whole.
func (t Target) IsTransactional() bool { return t == Writ }

// ServesWritKinds reports whether the API server itself validates Writ's kinds and
// records the author of a Source. On Kubernetes, a Source is a custom resource.
func (t Target) ServesWritKinds() bool { return t == Writ }

// TrustsRecord reports whether a release record in a namespace is evidence about an object. If
// not, the object needs a mark.
func (t Target) TrustsRecord(k object.Key, namespace string) bool {
	return t == Writ || record.IsEditable(k, namespace)
}

// Ref identifies a release.
type Ref struct {
	// Release is the name of the release.
	Release string `json:"release"`
	// Namespace is the namespace of the Release object.
	Namespace string `json:"namespace"`
	// Target is the type of cluster that the plan is for.
	Target Target `json:"target,omitempty"`
}

// FormatCommand returns a quoted command about the release.
func (r Ref) FormatCommand(verb string, args ...string) string {
	words := append([]string{"writ", verb, r.Release}, args...)
	return fmt.Sprintf("'%s -n %s%s'", strings.Join(words, " "), r.Namespace, r.Target.FormatFlag())
}
