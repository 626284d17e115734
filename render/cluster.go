package render

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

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

func (r *projectReader) readTarget(n *yaml.Node, at string) string {
	s := r.readNonEmpty(n, at)
	if s != "" && s != "writ" && s != "kube" {
		r.fail(nodePos(n), at, fmt.Sprintf("unknown target %q", s), "use writ or kube")
	}
	return s
}

func (r *projectReader) readServer(n *yaml.Node, at string) string {
	s := r.readNonEmpty(n, at)
	if u, err := url.Parse(s); s != "" && (err != nil || u.Host == "" || u.User != nil || u.Scheme != "https" && u.Scheme != "http") {
		r.fail(nodePos(n), at, "must be a URL without credentials", "copy it from the kubeconfig, such as https://prod.example.com:6443")
	}
	return s
}

// readNonEmpty refuses "", which an unset template variable leaves behind and
// which would otherwise match every cluster.
func (r *projectReader) readNonEmpty(n *yaml.Node, at string) string {
	before := len(r.errs)
	s := r.text(n, at)
	if s == "" && len(r.errs) == before {
		r.fail(nodePos(n), at, "must not be empty", "set it or remove it")
	}
	return s
}
