package render

import (
	"regexp"
	"strings"

	"github.com/writ-dev/writ/lang/diag"
)

// ClusterPin restricts the clusters that documents may be applied to.
type ClusterPin struct {
	// Contexts are regular expressions for the whole name of a kubeconfig
	// context, in order of preference. None means any context.
	Contexts []string
	// Server is the API server's URL, or empty for any.
	Server string
	Pos    diag.Position
}

// String describes the required cluster.
func (p ClusterPin) String() string {
	var parts []string
	if len(p.Contexts) > 0 {
		parts = append(parts, "context "+strings.ReplaceAll(strings.Join(p.Contexts, " or "), `\.`, "."))
	}
	if p.Server != "" {
		parts = append(parts, "server "+p.Server)
	}
	return strings.Join(parts, " with ")
}

// Pins returns the environment's restriction, if it has one.
func (e Environment) Pins() []ClusterPin {
	pin := ClusterPin{Server: e.Server, Pos: e.Pos}
	if e.Context != "" {
		pin.Contexts = []string{regexp.QuoteMeta(e.Context)}
	} else if e.Server == "" {
		return nil
	}
	return []ClusterPin{pin}
}
